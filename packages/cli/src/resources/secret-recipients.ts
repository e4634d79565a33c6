import type { TypedApiClient } from '@colonnade/api-client';
import {
  ColonnadeError,
  LOOKUP_PILLAR_PREFIX,
  SERVICES_MASTER,
  type SecretRecipient,
} from '@colonnade/contracts';
import { hasReceivedSecret, mergeRecipients } from '@colonnade/contracts/secret-recipients';
import { usageError, usageErrorWithoutHelp } from '../errors.ts';
import { resolveMinion } from '../find-master.ts';
import type { Session } from '../session.ts';
import { showTableIfAny } from '../terminal/results.ts';
import {
  formatEnvChoices,
  listDeletedValues,
  listValues,
  requireOneScope,
  type SecretOptions,
  selectValues,
} from './secret-scope.ts';
import { PID_PATTERN, resolvePid } from './target.ts';

export type ExposureOptions = Partial<Record<'user' | 'minion' | 'service' | 'env' | 'master', string>> & {
  collection: readonly string[];
  base: boolean;
};

export async function showSecretRecipients(
  session: Session,
  secret: string,
  options: ExposureOptions,
): Promise<void> {
  const pid = await findSecretPid(session.api(), secret, await buildTarget(session, options));
  const report = await readRecipients(session, pid);
  const { out } = session;
  if (session.json) await out.json(report);
  else {
    await showTableIfAny(session, report.items, {
      KIND: 'kind',
      NAME: ({ name, is_deleted }) => (is_deleted && session.isHumanReadable ? `${name} (deleted)` : name),
      WHY: 'why',
      TIME: 'last_at',
      ENROLLMENT: 'enrollment',
    });
    if (report.items.length === 0) out.note('No recipient was found.');
    if (!report.items.every(hasReceivedSecret))
      out.note('"scope" means that it could have got the secret, but that no record says so.');
    for (const note of report.notes) out.note(note);
  }
  for (const gap of report.gaps) out.note(`warning: ${gap}`);
}

/** @throws ColonnadeError `misconfigured` */
async function buildTarget(session: Session, options: ExposureOptions): Promise<SecretOptions> {
  const { user, minion, service, collection, base, env, master } = options;
  if (user !== undefined) throw usageError('use either --secret or --user, not both');
  if (collection.length > 1 || (service !== undefined && (minion ?? master) !== undefined))
    throw usageError('with --secret, specify only one target');
  const target = { base, env, collection: collection[0], minion, master };
  if (service !== undefined) return { ...target, minion: service, master: SERVICES_MASTER };
  if (minion === undefined || master !== undefined) return target;
  const found = await resolveMinion(session, minion);
  return { ...target, minion: found.minion_id, master: found.master };
}

/** A pillar in the given target takes precedence over a lookup secret of that name. */
async function findSecretPid(api: TypedApiClient, name: string, options: SecretOptions): Promise<string> {
  const findPillar = () => resolvePid(api, { args: { pillar: name }, options }, { orDeleted: true });
  if (name === '') throw usageError('--secret: the name is empty');
  if (PID_PATTERN.test(name) || name.startsWith(LOOKUP_PILLAR_PREFIX) || name.includes(';'))
    return await findPillar();
  const all = await listValues(api, name);
  const current = selectValues(all, options);
  const values = current.length > 0 ? current : await listDeletedValues(api, name, options);
  if (values.length === 0 && all.length === 0) return await findPillar();
  const pid = await findPillar().catch((error: unknown) => {
    const isMissing = error instanceof ColonnadeError && ['not_found', 'misconfigured'].includes(error.code);
    if (!isMissing) throw error;
  });
  // Without a target, a name that matches nothing is taken for an adopted pillar's pid.
  if (pid !== undefined && pid !== name) return pid;
  const [value, ...others] = requireOneScope(name, options, values, all);
  if (others.length > 0)
    throw usageErrorWithoutHelp(`${name} has several values; use ${formatEnvChoices(values)}`);
  return value.pid;
}

async function readRecipients({ api, out }: Session, pid: string) {
  let items: SecretRecipient[] = [];
  const gaps = new Set<string>();
  const notes = new Set<string>();
  let cursor: string | undefined;
  do {
    const page = await api().call('GET /pillars/:pid/exposure', { params: { pid }, query: { cursor } });
    items = mergeRecipients([...items, ...page.items]);
    for (const gap of page.gaps) gaps.add(gap);
    for (const note of page.notes) notes.add(note);
    if (cursor === undefined && page.next_cursor !== null)
      out.note('Searching the audit log. This can take a few minutes.');
    cursor = page.next_cursor ?? undefined;
  } while (cursor !== undefined);
  return { items, gaps: [...gaps], notes: [...notes], next_cursor: null };
}
