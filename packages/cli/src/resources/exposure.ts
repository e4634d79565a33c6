import type { ListResponseItem, OperationQuery, TypedApiClient } from '@colonnade/api-client';
import { formatQuantity, getLookupName } from '@colonnade/contracts';
import { defineCommand } from '../command.ts';
import { usageError } from '../errors.ts';
import { resolveMinion } from '../find-master.ts';
import type { Session } from '../session.ts';
import { formatTarget, showTableIfAny } from '../terminal/results.ts';
import { type ExposureOptions, showSecretRecipients } from './secret-recipients.ts';

type Row = ListResponseItem<'GET /exposure'>;

export const secretExposureCommand = defineCommand({
  path: 'exposure',
  summary: 'list who got a secret, or the secrets that a user, a minion or a service may know',
  details:
    'With --secret, lists the people, minions, services and tasks that got it or could have. Otherwise, lists current and proposed values, each with the command that rotates or replaces it. Anything the list cannot account for is noted on standard error. Requires the auditor or admin role.',
  options: {
    secret: {
      value: 'NAME',
      help: 'who got this secret, even if it was deleted: a pid, a name with its target, or the name that a pillar tree looks up',
    },
    user: {
      value: 'USER',
      help: 'secrets that this user or their tokens wrote or revealed, or that were once plain',
    },
    minion: {
      value: 'ID',
      help: 'secrets that this minion may have got, including through former collections and names; use MASTER/ID if it was deleted or several masters have it; with --secret, its target',
    },
    service: {
      value: 'ID',
      help: 'secrets that this service read or could have read; with --secret, its target',
    },
    collection: {
      value: 'ID',
      repeat: true,
      help: 'with --secret, its target; otherwise a former collection that is missing from the history, and repeatable',
    },
    base: { help: 'with --secret: it is in base' },
    env: {
      value: 'NAME',
      help: 'with --secret: it is in this Salt environment, or is a lookup secret’s value for it',
    },
    master: {
      value: 'ID',
      help: 'with --secret: the master of --minion, or the one whose lookup secret it is',
    },
  },
  examples: [
    ['exposure --minion salt-east/shop-1.example', 'after a minion is compromised'],
    ['exposure --user ada', 'after someone leaves'],
    ['exposure --secret tls_key_passphrase --collection web', 'after a secret has leaked'],
  ],
  async run(session, { options }) {
    if (options.secret !== undefined) return await showSecretRecipients(session, options.secret, options);
    const query = await buildQuery(session, options);
    const report = await readExposure(session.api(), query, session.out.note);
    if (session.json) return await session.out.json(report);
    await showTableIfAny(session, report.items, {
      TARGET: formatTarget,
      NAME: 'name',
      FIELD: 'field',
      WHY: 'why',
      COMMAND: 'command',
    });
    if (report.items.length === 0)
      session.out.note(
        'No current or proposed secret was found. Earlier versions matter only if they are restored.',
      );
    const unsent = countUnsentSecrets(report);
    if (unsent > 0)
      session.out.note(
        `Not listed: ${formatQuantity(unsent, 'lookup secret')} in its scopes that it was never sent, according to the audit log.`,
      );
    for (const limit of report.limits) session.out.note(limit);
  },
});

function countUnsentSecrets({
  items,
  lookup_secrets = 0,
}: {
  items: Row[];
  lookup_secrets?: number;
}): number {
  const listed = items.filter(({ name }) => getLookupName(name) !== undefined);
  return lookup_secrets - new Set(listed.map(({ pid }) => pid)).size;
}

/** @throws ColonnadeError `misconfigured` */
async function buildQuery(
  session: Session,
  options: ExposureOptions,
): Promise<OperationQuery<'GET /exposure'>> {
  const { user, minion, service, collection, base, env } = options;
  if ([user, minion, service].filter((value) => value !== undefined).length !== 1)
    throw usageError('specify one of --secret NAME, --user USER, --minion ID or --service ID');
  if (base || (env ?? options.master) !== undefined)
    throw usageError('--base, --env and --master require --secret; for a minion, use --minion MASTER/ID');
  if (user !== undefined && collection.length > 0)
    throw usageError('--collection requires --minion, --service or --secret');
  const collections = collection.join(',') || undefined;
  if (minion === undefined) return { user, service, collections };
  const { master, minion_id } = await resolveMinion(session, minion);
  // The user may mean a deleted minion of another master, so say which one was found.
  if (minion === minion_id) session.out.note(`This list is for ${master}/${minion_id}.`);
  return { master, minion_id, collections };
}

/** Reads and merges all pages, because two pages may list the same secret for different reasons. */
async function readExposure(
  api: TypedApiClient,
  query: OperationQuery<'GET /exposure'>,
  note: (text: string) => void,
) {
  const rows = new Map<string, Row>();
  const limits = new Set<string>();
  let lookupSecrets = 0;
  let cursor: string | undefined;
  do {
    const page = await api.call('GET /exposure', { query: { ...query, cursor } });
    for (const row of page.items) {
      const key = `${row.proposal} ${row.pid} ${row.field}`;
      rows.set(key, { ...row, why: [...new Set([...(rows.get(key)?.why ?? []), ...row.why])] });
    }
    for (const limit of page.limits) limits.add(limit);
    lookupSecrets = Math.max(lookupSecrets, Number(page.lookup_secrets ?? 0));
    if (cursor === undefined && page.next_cursor !== null)
      note('Searching the history and the audit log. This can take a few minutes.');
    cursor = page.next_cursor ?? undefined;
  } while (cursor !== undefined);
  const items = [...rows.values()].sort((a, b) => (a.command < b.command ? -1 : 1));
  return {
    items,
    limits: [...limits],
    ...(lookupSecrets > 0 && { lookup_secrets: lookupSecrets }),
    next_cursor: null,
  };
}
