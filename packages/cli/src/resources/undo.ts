import type { OperationBody, OperationResponse } from '@colonnade/api-client';
import { ColonnadeError } from '@colonnade/contracts';
import type { Value } from '@colonnade/value';
import { listDroppedRecipes } from '@colonnade/value/outline';
import { buildConditionalHeaders, IF_MATCH_OPTION } from '../api-command.ts';
import { defineCommand } from '../command.ts';
import { usageError } from '../errors.ts';
import type { Session } from '../session.ts';
import { parseIntegerOption } from '../terminal/option-values.ts';
import { confirm, YES_OPTION } from '../terminal/prompt.ts';
import {
  formatTarget,
  getAllFields,
  getPillarFields,
  isWholeSecret,
  showResult,
} from '../terminal/results.ts';
import { formatPillarDiff, type PillarDiff } from './history.ts';
import { findSupersededSecretMarkers, formatMarkerPaths } from './outline-losses.ts';
import { getPillarTarget, PILLAR_ARGUMENT, resolvePid, TARGET_OPTIONS } from './target.ts';

export const UNDO_COMMANDS = [
  defineCommand({
    path: 'pillar restore',
    summary: 'restore an earlier value, or a deleted pillar',
    details:
      'If several deleted pillars had this name and target, the most recently deleted one is restored; "pillar deleted" lists them all. The command asks before restoring an earlier secret field or generated value, and warns about every earlier secret it restores, even with --yes.',
    args: PILLAR_ARGUMENT,
    options: {
      ...TARGET_OPTIONS,
      clock: {
        value: 'N',
        help: 'the version’s clock, as shown by "history" (default for a deleted pillar: its last version)',
      },
      ...IF_MATCH_OPTION,
      ...YES_OPTION,
    },
    examples: [
      ['pillar restore motd --base --clock 42', 'an earlier value'],
      ['pillar restore old_motd --base', 'a deleted pillar'],
    ],
    calls: ['POST /pillars/:pid/restore'],
    async run(session, input) {
      const { clock, 'if-match': etag } = input.options;
      const requestedClock = clock === undefined ? undefined : BigInt(parseIntegerOption('clock', clock));
      const api = session.api();
      const params = { pid: await resolvePid(api, input, { orDeleted: true }) };
      const pillar = await api.tryCall('GET /pillars/:pid', { params });
      const currentEtag = etag ?? pillar?.etag;
      if (requestedClock === undefined && currentEtag !== undefined)
        throw usageError(
          'the pillar is not deleted: specify --clock, or revert its last change with "pillar undo"',
        );
      const tick = requestedClock ?? (await api.call('GET /pillars/:pid/diff', { params })).to.clock;
      const describeRevived = await findRevivedSecrets(session, params.pid, tick);
      if (describeRevived !== undefined && pillar !== undefined && !isWholeSecret(pillar))
        await confirm(`bring back ${describeRevived()}`, input.options.yes);
      const request = { params, body: { tick }, headers: buildConditionalHeaders(currentEtag) };
      await showRestored(session, await api.call('POST /pillars/:pid/restore', request), describeRevived);
    },
  }),
  defineCommand({
    path: 'pillar undo',
    summary: 'revert the last change of a pillar',
    details:
      'Shows the change and asks for confirmation. It can revert a new value, a rename, a move, a deletion or a creation, and skips the rename of the pillar’s minion. An undo is itself a change, so a second undo reverts the first.',
    args: PILLAR_ARGUMENT,
    options: { ...TARGET_OPTIONS, ...YES_OPTION },
    examples: [
      ['pillar undo motd --base', 'review the last change and confirm'],
      ['pillar undo motd --base --yes', 'without asking'],
    ],
    calls: [
      'POST /pillars/:pid/restore',
      'POST /pillars/:pid/rename',
      'POST /pillars/:pid/move',
      'DELETE /pillars/:pid',
    ],
    async run(session, input) {
      const api = session.api();
      const params = { pid: await resolvePid(api, input, { orDeleted: true }) };
      // Read the ETag before the diff, so that a concurrent change makes the undo fail.
      const pillar = await api.tryCall('GET /pillars/:pid', { params });
      const headers = buildConditionalHeaders(pillar?.etag);
      let diff = await api.call('GET /pillars/:pid/diff', { params });
      // The minion's former name is gone, so the pillar can't move back there.
      while (diff.moved_with_minion)
        diff = await api.call('GET /pillars/:pid/diff', { params, query: { to: String(diff.from.clock) } });
      const { question, post } = planUndo(diff);
      const lines =
        diff.to.op === 'create'
          ? [
              `the last change created ${diff.to.name} (by ${diff.to.by}, at ${diff.to.at}), so undoing it deletes the pillar`,
            ]
          : ['the last change:', ...formatPillarDiff(diff)];
      for (const line of lines) session.out.note(line);
      const isRestore = pillar !== undefined && post?.name === 'POST /pillars/:pid/restore';
      const describeRevived = isRestore
        ? await findRevivedSecrets(session, params.pid, diff.from.clock)
        : undefined;
      await confirm(
        describeRevived === undefined ? question : `${question}, and bring back ${describeRevived()}`,
        input.options.yes,
      );
      if (post !== undefined)
        return showRestored(
          session,
          await api.call(post.name, { params, body: post.body, headers }),
          describeRevived,
        );
      await api.call('DELETE /pillars/:pid', { params, headers });
      await showResult(session, { pid: diff.pid, deleted: true }, getAllFields);
    },
  }),
];

/** Describes the secrets that a restore would bring back, or with its result, those that it did bring back. */
type DescribeRevivedSecrets = (restored?: Value) => string | undefined;

/** Returns undefined if restoring the version would bring back no secret. */
async function findRevivedSecrets(
  { api }: Session,
  pid: string,
  clock: bigint,
): Promise<DescribeRevivedSecrets | undefined> {
  const fetchVersion = (tick: bigint) =>
    api().tryCall('GET /pillars/:pid/versions/:tick', { params: { pid, tick: String(tick) } });
  const version = await fetchVersion(clock);
  if (!version?.is_secret) return undefined;
  const diff = await api().call('GET /pillars/:pid/diff', {
    params: { pid },
    query: { from: String(clock) },
  });
  if (diff.to.clock === version.clock) return undefined;
  const caveat = 'which may have been exposed or be overdue for rotation';
  const { outline } = version;
  if (outline === undefined) return diff.value_changed ? () => `the earlier secret, ${caveat}` : undefined;
  const current = (await fetchVersion(diff.to.clock))?.outline ?? null;
  const dropped = new Set(listDroppedRecipes(outline, current).map(({ marker }) => marker));
  const revivedMarkers = findSupersededSecretMarkers(outline, current).filter(
    ({ marker }) => !dropped.has(marker),
  );
  if (revivedMarkers.length === 0) return undefined;
  return (restored = outline) => {
    const renewed = new Set(findSupersededSecretMarkers(outline, restored).map(({ marker }) => marker));
    const restoredMarkers = revivedMarkers.filter(({ marker }) => !renewed.has(marker));
    if (restoredMarkers.length === 0) return undefined;
    const place = restoredMarkers[0]?.path.length === 0 ? '' : ` at ${formatMarkerPaths(restoredMarkers)}`;
    return `the earlier secret${place}, ${caveat}`;
  };
}

async function showRestored(
  session: Session,
  pillar: OperationResponse<'POST /pillars/:pid/restore'>,
  describeRevived: DescribeRevivedSecrets | undefined,
): Promise<void> {
  await showResult(session, pillar, getPillarFields);
  for (const warning of pillar.warnings ?? []) session.out.note(`warning: ${warning}`);
  const secrets = describeRevived?.(pillar.outline);
  if (secrets !== undefined) session.out.note(`warning: this brought back ${secrets}`);
}

type RevertOperation = `POST /pillars/:pid/${'restore' | 'rename' | 'move'}`;
type RevertRequest = {
  [Name in RevertOperation]: { name: Name; body: OperationBody<Name> };
}[RevertOperation];
/** If `post` is absent, the undo deletes the pillar. */
type UndoPlan = { question: string; post?: RevertRequest };

/**
 * Chooses the request that reverts the change between two versions.
 * @throws ColonnadeError `conflict` if no single request can
 */
function planUndo({ from, to }: PillarDiff): UndoPlan {
  const name = to.name;
  const oldName = from.name;
  const target = getPillarTarget(from);
  const restore = ({ clock }: PillarDiff['to']): RevertRequest => ({
    name: 'POST /pillars/:pid/restore',
    body: { tick: clock },
  });
  const cannotUndoError = (reason: string) =>
    new ColonnadeError('conflict', `the last change cannot be undone: ${reason}`);
  if (to.op === 'delete') return { question: `bring ${name} back`, post: restore(to) };
  if (to.op === 'create' || from.op === 'delete') return { question: `delete ${name}` };
  if (from.clock === to.clock) throw cannotUndoError('the history has no earlier version');
  if (to.hidden !== undefined && from.purged)
    throw cannotUndoError(
      'the earlier value is purged; "colonnade pillar unseal --field" makes a secret field plain',
    );
  if (to.hidden !== undefined && isWholeSecret(from))
    throw cannotUndoError('it was a whole secret; delete the pillar, and create it again with --secret');
  if (isWholeSecret(from) !== isWholeSecret(to))
    throw cannotUndoError(`use "colonnade pillar ${to.is_secret ? 'unseal' : 'seal'}"`);
  if (name === oldName && from.pillarenv === to.pillarenv)
    return { question: `restore ${name} to its value at clock ${from.clock}`, post: restore(from) };
  if (to.op === 'move' && name !== oldName)
    return {
      question: `rename ${name} to ${oldName}`,
      post: { name: 'POST /pillars/:pid/rename', body: { name: oldName } },
    };
  if (to.op === 'move' && target !== undefined)
    return {
      question: `move ${name} to ${formatTarget(from)}`,
      post: { name: 'POST /pillars/:pid/move', body: target },
    };
  throw cannotUndoError('it changed more than the value; use "colonnade scope restore"');
}
