import type { ListResponseItem } from '@colonnade/api-client';
import { ColonnadeError, type ErrorCode, formatQuantity } from '@colonnade/contracts';
import { createProgress } from '@colonnade/service-kit/progress';
import { buildConditionalHeaders, IF_MATCH_OPTION } from '../api-command.ts';
import { defineCommand, type ParsedOptions } from '../command.ts';
import { EXIT, getExitCode, usageError } from '../errors.ts';
import { retryIfRateLimited } from '../rate-limit-retry.ts';
import type { Session } from '../session.ts';
import { parseSpanSeconds } from '../terminal/option-values.ts';
import { canAsk, confirm, YES_OPTION } from '../terminal/prompt.ts';
import { getAllFields, showResult, showTableIfAny } from '../terminal/results.ts';
import { checkEmptyMinionList } from './minion-selection.ts';

const GET_MINION = 'GET /masters/:master/minions/:id';
const DELETE_MINION = 'DELETE /masters/:master/minions/:id';
const OPTIONS = {
  unseen: { value: 'SPAN', help: 'delete the minions that have made no request for this long, such as 30d' },
  gone: { help: 'with --unseen: only those whose Salt key has been gone for that long too' },
  'dry-run': { help: 'with --unseen: only list them, without asking hooks or protections' },
  ...IF_MATCH_OPTION,
  ...YES_OPTION,
} as const;

const COLUMNS = {
  MASTER: 'master',
  ID: 'id',
  'UNSEEN SINCE': 'unseen_since',
  'KEY GONE': 'key_gone_since',
  ACTION: 'action',
  REASON: 'reason',
} as const;

/** These errors concern one minion. Any other would stop the rest as well. */
const PER_MINION_ERROR_CODES: readonly ErrorCode[] = [
  'conflict',
  'forbidden',
  'precondition_failed',
  'unprocessable',
];

type Minion = ListResponseItem<'GET /minions'>;
type DeleteOptions = ParsedOptions<typeof OPTIONS>;
/** `isGone` means that the key has been gone for the whole span. */
type DeletionStep = { minion: Minion; isGone: boolean; action: 'delete' | 'keep'; reason: string };

export const MINION_DELETE_COMMANDS = [
  defineCommand({
    path: 'minion delete',
    group: 'register minions, and put them into collections',
    summary: 'delete a minion that has no pillars, or all that are retired',
    details:
      'With --unseen, the command lists the minions, asks, and deletes them one by one, along with their generated values. --yes deletes only those whose Salt key has been gone for the whole span; the others need confirmation on a terminal. Minions of a silent master are kept. If a hook, a protection or its own pillars keep a minion, the command continues with the rest, and then fails. The server checks each minion again after its hooks.',
    args: {
      master: { help: 'logical master (with --unseen, the default is all masters)', optional: true },
      id: { help: 'minion', optional: true },
    },
    options: OPTIONS,
    examples: [
      ['minion delete salt-east shop-1.example --yes', 'without asking'],
      ['minion delete --unseen 30d --dry-run', 'preview a cleanup'],
      ['minion delete --unseen 30d --yes', 'from cron: only minions whose key has been gone for 30 days'],
    ],
    calls: DELETE_MINION,
    async run(session, { args: { master, id }, options }) {
      const { unseen } = options;
      if (unseen !== undefined && id === undefined)
        return await deleteUnseen(session, master, unseen, options);
      if (unseen !== undefined || master === undefined || id === undefined)
        throw usageError('name either a master and a minion, or a span such as --unseen 30d');
      await deleteNamed(session, { master, id }, options);
      return EXIT.ok;
    },
  }),
];

async function deleteNamed(
  session: Session,
  params: { master: string; id: string },
  options: DeleteOptions,
): Promise<void> {
  if (options.gone || options['dry-run'])
    throw usageError('--gone and --dry-run need --unseen instead of a minion');
  const api = session.api();
  await confirm(`delete minion ${params.id}`, options.yes);
  const etag = options['if-match'] ?? (await api.call(GET_MINION, { params })).etag;
  await api.call(DELETE_MINION, { params, headers: buildConditionalHeaders(etag) });
  await showResult(session, { id: params.id }, getAllFields);
}

async function deleteUnseen(
  session: Session,
  master: string | undefined,
  span: string,
  options: DeleteOptions,
): Promise<number> {
  const { out, json, review } = session;
  const { 'dry-run': dryRun, yes } = options;
  if (review !== undefined || options['if-match'] !== undefined)
    throw usageError(`--${review ?? 'if-match'} takes one minion, so name it instead of using --unseen`);
  const steps = await planDeletions(session, master, span, options);
  const deletions = steps.filter(({ action }) => action === 'delete');
  const shouldConfirm = !dryRun && !yes && canAsk();
  if (!json) await showTableIfAny(session, steps.map(toStepRow), COLUMNS);
  // The table may have gone to a file, so repeat the names before asking for confirmation.
  if (shouldConfirm && !session.isHumanReadable)
    for (const { minion, reason } of deletions) out.note(`${formatMinion(minion)}: ${reason}`);
  if (!dryRun && deletions.length > 0) await confirm(describeDeletion(deletions, span), yes);
  const code = dryRun ? EXIT.ok : await deleteAll(session, deletions, span);
  const count = deletions.filter(({ action }) => action === 'delete').length;
  if (json) await out.json({ dry_run: dryRun, items: steps.map(toStepRow) });
  else
    out.note(
      `${count} of ${formatQuantity(steps.length, 'minion')} ${dryRun ? 'would be deleted' : 'deleted'}`,
    );
  return code;
}

/** The server measures both spans, so that a wrong date on this host can't delete a minion early. */
async function planDeletions(
  session: Session,
  master: string | undefined,
  span: string,
  { gone: onlyGone, yes }: DeleteOptions,
): Promise<DeletionStep[]> {
  const api = session.api();
  const query = { master, unseen_s: parseSpanSeconds('unseen', span) };
  const goneMinions = await api.readAll('GET /minions', { ...query, gone_s: query.unseen_s });
  const minions = onlyGone ? goneMinions : await api.readAll('GET /minions', query);
  if (minions.length === 0) {
    // Unlike the list of all minions, this one fails for a mistyped master.
    if (master !== undefined)
      await api.call('GET /masters/:master/minions', { params: { master }, query: { limit: '1' } });
    await checkEmptyMinionList(session, query);
  }
  const goneSince = new Map(goneMinions.map((minion) => [formatMinion(minion), minion.key_gone_since]));
  return minions.map((minion) => {
    const { key_gone_since: since, master_silent_since: silentSince } = minion;
    const isGone = since !== undefined && since === goneSince.get(formatMinion(minion));
    if (silentSince !== undefined) return { minion, isGone, action: 'keep', reason: 'its master is silent' };
    if (isGone) return { minion, isGone, action: 'delete', reason: 'its key is gone' };
    const unseenReason =
      minion.key_unlisted && session.isHumanReadable ? 'no host lists its key' : 'only unseen';
    const reason = since === undefined ? unseenReason : `key gone for less than ${span}`;
    if (!yes && canAsk()) return { minion, isGone, action: 'delete', reason };
    return { minion, isGone, action: 'keep', reason: `${reason}; confirm on a terminal, without --yes` };
  });
}

function describeDeletion(deletions: readonly DeletionStep[], span: string): string {
  const uncertainCount = deletions.filter(({ isGone }) => !isGone).length;
  const including =
    uncertainCount === 0 ? '' : `, including ${uncertainCount} whose Salt key has not been gone for ${span}`;
  return `delete ${formatQuantity(deletions.length, 'minion with its', 'minions with their')} generated values${including}`;
}

/**
 * Changes the step of each refused minion to `keep`.
 * @returns the exit code
 */
async function deleteAll(
  session: Session,
  deletions: readonly DeletionStep[],
  span: string,
): Promise<number> {
  let code: number = EXIT.ok;
  for (const [index, step] of deletions.entries()) {
    const count = `${index} of ${formatQuantity(deletions.length, 'minion')}`;
    try {
      using progress = createProgress();
      progress.update(count);
      await deleteIfUnchanged(session, step, span);
    } catch (error) {
      if (!(error instanceof ColonnadeError && PER_MINION_ERROR_CODES.includes(error.code))) {
        session.out.note(`stopped at ${formatMinion(step.minion)}, after ${count}`);
        throw error;
      }
      Object.assign(step, { action: 'keep', reason: error.message });
      session.out.note(`kept ${formatMinion(step.minion)}: ${error.message}`);
      code = getExitCode(error);
    }
  }
  return code;
}

function buildCondition(span: string, mustBeGone: boolean): { unseen_s?: string; gone_s?: string } {
  const seconds = parseSpanSeconds('unseen', span);
  return { unseen_s: seconds, ...(mustBeGone && { gone_s: seconds }) };
}

/** A host can come back while the user reads the list, which doesn't change its ETag. */
async function deleteIfUnchanged(
  session: Session,
  { minion, isGone }: DeletionStep,
  span: string,
): Promise<void> {
  const params = { master: minion.master, id: minion.id };
  const latest = await retryIfRateLimited(session, () => session.api().tryCall(GET_MINION, { params }));
  if (latest === undefined) return;
  const evidence = ['unseen_since', 'key_gone_since', 'master_silent_since'] as const;
  if (evidence.some((field) => latest[field] !== minion[field]))
    throw new ColonnadeError(
      'conflict',
      'its last request, its key or its master has changed since it was listed',
    );
  const headers = buildConditionalHeaders(minion.etag);
  const query = buildCondition(span, isGone);
  await retryIfRateLimited(session, () => session.api().call(DELETE_MINION, { params, query, headers }));
}

const formatMinion = ({ master, id }: Minion): string => `${master}/${id}`;

function toStepRow({ minion: { master, id, unseen_since, key_gone_since }, action, reason }: DeletionStep) {
  return {
    master,
    id,
    unseen_since: unseen_since ?? null,
    key_gone_since: key_gone_since ?? null,
    action,
    reason,
  };
}
