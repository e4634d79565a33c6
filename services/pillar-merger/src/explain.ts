import {
  type CallContext,
  ColonnadeError,
  type Explanation,
  formatQuantity,
  isServiceMember,
  LIMITS,
  type mergerExplain,
  missingRecordErrorOptions,
  NO_SERVICE_PILLAR_MESSAGE,
  type PastMemberships,
  type PastScopeContents,
  type PillarOrigin,
  SECRET_MASK,
  type UnsavedChange,
} from '@colonnade/contracts';
import type { MinionRecord, PillarRecord } from '@colonnade/estate-store';
import type { EstateLookup } from '@colonnade/merge';
import {
  createCollectionTree,
  type MergedKey,
  type MergedRecords,
  mergeScopes,
  mergeWithUsedLookups,
  type PillarenvPolicy,
  planMerge,
} from '@colonnade/merge';
import type { z } from 'zod';
import { measureValueBytes } from './compile.ts';
import type { EstateCache } from './estate-cache.ts';

type ExplainRequest = z.output<typeof mergerExplain.request>;

/**
 * Explains where each key of a minion's pillar comes from and what it overrode. It follows the same rules as a merge,
 * but decrypts no secrets and registers no minions. Unsaved changes, other memberships and past scopes in the request
 * are treated as if they were stored.
 * @throws ColonnadeError `unknown_master` | `unknown_minion` | `forbidden` | `bad_request` | `unavailable` |
 * `too_large`, which is thrown early because building such a response would block the merger for seconds
 */
export async function explainMerge(
  request: ExplainRequest,
  deps: { estate: Pick<EstateCache, 'read'>; policy: PillarenvPolicy },
  call: CallContext,
): Promise<z.output<typeof mergerExplain.response>> {
  const { master, minion_id: minionId, pillarenv, used_lookups: used } = request;
  const { clock, result } = await deps.estate.read(call, (currentView) => {
    const view = request.former === undefined ? currentView : createPastView(currentView, request.former);
    requireCollections(view, request.collections ?? []);
    const mergeRequest = { master, minionId, pillarenv, tokenId: undefined };
    const overlay = createOverlayView(view, request);
    const plan = planMerge({ ...overlay, scope: () => [] }, mergeRequest, deps.policy);
    if (plan.kind === 'unknown_minion') return plan;
    const keys =
      used === undefined
        ? { merged: mergeScopes(plan.scopes, overlay.scope), omitted: 0 }
        : mergeWithUsedLookups(plan.scopes, overlay.scope, used);
    // Hypothetical memberships don't come from rules.
    const byRule = request.collections === undefined ? view.minion(master, minionId)?.byRule : undefined;
    return { ...plan, ...keys, byRule };
  });
  if (result.kind === 'unknown_minion') {
    const message = isServiceMember(request)
      ? NO_SERVICE_PILLAR_MESSAGE
      : 'the minion is not registered with this master';
    throw new ColonnadeError('unknown_minion', message);
  }
  assertFitsInMessage(result.merged, request.omit_values === true);
  const sortedEntries = [...result.merged].sort(([a], [b]) => (a < b ? -1 : 1));
  return {
    clock: clock.tick,
    master,
    minion_id: minionId,
    pillarenv: result.envs.join(','),
    ...(result.byRule === undefined ? {} : { rule_collections: [...result.byRule] }),
    scopes: [...result.scopes],
    keys: sortedEntries.map(([name, key]) => explainKey(name, key, request.omit_values === true)),
    ...(result.omitted > 0 && { omitted_lookups: result.omitted }),
  };
}

/**
 * Underestimates the size by ignoring escapes and multibyte characters, so it never rejects a response that would fit.
 * @throws ColonnadeError `too_large`
 */
function assertFitsInMessage(merged: MergedRecords, omitValues: boolean): void {
  let bytes = 0;
  for (const [name, { winner, overrode }] of merged) {
    bytes += KEY_BYTES + name.length + estimateOriginBytes(winner);
    for (const other of overrode) bytes += estimateOriginBytes(other);
    if (!omitValues && !winner.isSecret) bytes += isUnsaved(winner) ? 0 : measureValueBytes(winner);
  }
  if (bytes <= LIMITS.natsPayloadBytes) return;
  throw new ColonnadeError(
    'too_large',
    `an explanation of ${formatQuantity(merged.size, 'key')} takes ${bytes} bytes`,
  );
}

const KEY_BYTES = '{"is_secret":true,"name":"","overrode":[],"value":,"winner":},'.length;
const ORIGIN_BYTES = '{"pid":"","pillarenv":"","tgt_id":"","tgt_type":""}'.length;

function estimateOriginBytes({ pid, pillarenv, tgtId, tgtType }: PillarRecord): number {
  return ORIGIN_BYTES + pid.length + pillarenv.length + tgtId.length + tgtType.length;
}

function explainKey(
  name: string,
  { winner, overrode }: MergedKey,
  omitValue: boolean,
): Explanation['keys'][number] {
  return {
    name,
    is_secret: winner.isSecret,
    value:
      omitValue || (isUnsaved(winner) && !winner.isSecret)
        ? null
        : winner.isSecret
          ? SECRET_MASK
          : winner.value,
    winner: toOrigin(winner),
    overrode: overrode.map(toOrigin),
  };
}

/** @throws ColonnadeError `bad_request` */
function requireCollections(view: EstateLookup, collections: readonly string[]): void {
  if (collections.every((id) => view.tree().get(id) !== undefined)) return;
  throw new ColonnadeError(
    'bad_request',
    'collections: there is no such collection',
    missingRecordErrorOptions('collection', 'collections'),
  );
}

function toOrigin(record: PillarRecord): PillarOrigin {
  const { tgtType, tgtId, pillarenv } = record;
  const origin = { pid: getSavedPid(record), tgt_type: tgtType, tgt_id: tgtId, pillarenv };
  return isUnsaved(record) ? { ...origin, change: record.change } : origin;
}

/** Hypothetical state that an explanation applies on top of the stored estate. */
export type HypotheticalState = {
  changes?: readonly UnsavedChange[] | undefined;
  /** Replaces the minion's memberships. */
  collections?: readonly string[] | undefined;
  /** Past versions of scopes. If given, no other scope is read. */
  past?: readonly PastScopeContents[] | undefined;
  before_migration?: boolean | undefined;
};

/** A record as an unsaved change would leave it, with the index of that change. Only the caller knows its value. */
type UnsavedRecord = PillarRecord & { change: number };

/**
 * Returns a view with the hypothetical state applied, leaving the original view unchanged.
 * @throws ColonnadeError `unavailable` from `scope` if `past` lacks that scope, which means that memberships have
 * changed
 */
function createOverlayView(
  view: EstateLookup,
  { changes = [], collections, past, before_migration: isBeforeMigration }: HypotheticalState,
): EstateLookup {
  const scope = past === undefined ? view.scope : createPastScopeReader(past);
  const byScope = Map.groupBy(changes.entries(), ([, { pillarenv }]) => pillarenv);
  return {
    ...view,
    minion: (master, id) => overrideMemberships(view.minion(master, id), collections),
    // Hypothetical memberships don't come from rules, and today's inventory says nothing about the past.
    ...((collections ?? past) && { inventory: () => undefined }),
    ...(isBeforeMigration && { isUnmigrated: () => true }),
    scope: (pillarenv) => (byScope.get(pillarenv) ?? []).reduce(applyChange, scope(pillarenv)),
  };
}

/** Returns a view with the minion's former memberships, collection tree and environments. */
function createPastView(
  view: EstateLookup,
  { collections, by_rule: byRule, tree, envs }: PastMemberships,
): EstateLookup {
  const pastTree = createCollectionTree(
    tree.map(({ id, parent_id: parentId, owner }) => ({ id, name: id, parentId, owner, tick: 0 })),
  );
  const selectTree = (id: string) => (pastTree.get(id) === undefined ? view.tree() : pastTree);
  return {
    ...view,
    master(id) {
      const master = view.master(id);
      return master && { ...master, envs: envs ?? master.envs };
    },
    minion: (master, id) => ({ master, id, collections, byRule, registeredBy: '', tick: 0 }),
    tree: () => ({
      records: pastTree.records,
      get: (id) => selectTree(id).get(id),
      branch: (id) => selectTree(id).branch(id),
    }),
  };
}

function isUnsaved(record: PillarRecord): record is UnsavedRecord {
  return 'change' in record;
}

/** Placeholder authors and timestamps, which don't affect a merge. */
const PLACEHOLDER_METADATA = { createdBy: '', updatedBy: '', createdAtMs: 0, updatedAtMs: 0, tick: 0 };

function createPastScopeReader(past: readonly PastScopeContents[]): EstateLookup['scope'] {
  const scopes = new Map(past.map(({ pillarenv, pillars }) => [pillarenv, pillars]));
  return (pillarenv) => {
    const pillars = scopes.get(pillarenv);
    if (pillars === undefined) {
      throw new ColonnadeError('unavailable', 'memberships or collections changed during the request');
    }
    return pillars.map(({ pid, tgt_type: tgtType, tgt_id: tgtId, name, is_secret: isSecret }) => {
      return { ...PLACEHOLDER_METADATA, pid, tgtType, tgtId, pillarenv, name, isSecret, value: null };
    });
  };
}

function overrideMemberships(
  minion: MinionRecord | undefined,
  collections: readonly string[] | undefined,
): MinionRecord | undefined {
  return minion === undefined || collections === undefined ? minion : { ...minion, collections };
}

function applyChange(
  records: readonly PillarRecord[],
  [index, change]: [number, UnsavedChange],
): readonly PillarRecord[] {
  const isTarget = ({ tgtType, tgtId, name }: PillarRecord) =>
    tgtType === change.tgt_type && tgtId === change.tgt_id && name === change.name;
  const otherRecords = records.filter((record) => !isTarget(record));
  if (change.op === 'delete') return otherRecords;
  return [...otherRecords, buildUnsavedRecord(index, change, records.find(isTarget))];
}

/**
 * Builds the record that an unsaved change would produce. An existing record keeps its pid, and a new one gets a
 * placeholder that can't match any stored pid.
 */
function buildUnsavedRecord(
  index: number,
  change: UnsavedChange,
  storedRecord: PillarRecord | undefined,
): UnsavedRecord {
  const { tgt_type: tgtType, tgt_id: tgtId, pillarenv, name, is_secret: isSecret } = change;
  const baseRecord = storedRecord ?? { pid: toPlaceholderPid(index), ...PLACEHOLDER_METADATA };
  return { ...baseRecord, tgtType, tgtId, pillarenv, name, isSecret, value: null, change: index };
}

/** Returns a record's stored pid, or null if the record is new. */
function getSavedPid(record: PillarRecord): string | null {
  return isUnsaved(record) && record.pid === toPlaceholderPid(record.change) ? null : record.pid;
}

function toPlaceholderPid(index: number): string {
  return `unsaved ${index}`;
}
