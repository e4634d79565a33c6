import { isDeepStrictEqual } from 'node:util';
import {
  collectionEnv,
  getLookupName,
  hasOutline,
  LIMITS,
  LOOKUP_PILLAR_PREFIX,
  MERGE_OPTIONS_PILLAR,
  parseEnv,
  readOutline,
  toLookupPillarName,
} from '@colonnade/contracts';
import type { PillarAddress, PillarRecord } from '@colonnade/estate-store';
import { BASE_ENV, unlessInvalid } from '@colonnade/merge';
import { type Estate, iterateRows } from '../estate/estate.ts';
import type { RecordChange, StoredChange } from '../estate/pipeline-types.ts';
import { formatMinionKey, includeDescendants } from '../minions/reach.ts';
import { listRecipeSources } from './slots.ts';

type Store = Estate['store'];
type Place = Pick<PillarAddress, 'pillarenv' | 'name'>;

/** The writes that the generator has yet to look at. */
export type PendingChanges = {
  /** Minions whose memberships have changed, as `master/id`. */
  minions: Set<string>;
  /** Scopes whose minions have other scopes now. */
  scopes: Set<string>;
  /** Masters whose environments have changed. */
  masters: Set<string>;
  /** Written pillars that may lead to a recipe. */
  pids: Set<string>;
  /** Where pillars used to be, which may have overridden a recipe. */
  vacated: Place[];
};

export function createPendingChanges(): PendingChanges {
  return { minions: new Set(), scopes: new Set(), masters: new Set(), pids: new Set(), vacated: [] };
}

export function countPendingChanges({ minions, scopes, masters, pids, vacated }: PendingChanges): number {
  return minions.size + scopes.size + masters.size + pids.size + vacated.length;
}

/** @param hasRecipes false if only a new recipe can make a value necessary */
export function addPendingChange(
  pending: PendingChanges,
  { mutations, records, bulkPids }: StoredChange,
  hasRecipes: boolean,
): void {
  for (const mutation of mutations) {
    if (mutation.kind === 'minion.put') pending.minions.add(formatMinionKey(mutation.record));
    if (mutation.kind === 'minion.ruled') pending.minions.add(formatMinionKey(mutation));
  }
  for (const pid of bulkPids ?? []) pending.pids.add(pid);
  for (const record of records) {
    if (hasRecipes) addRecord(pending, record);
    else if (record.kind === 'pillar' && record.after && listRecipeSources(record.after as PillarRecord)[0])
      pending.pids.add(record.id);
  }
}

/** A new reference, a removed override, a moved collection or a new environment can bring a recipe to more minions. */
function addRecord(
  { scopes, masters, pids, vacated }: PendingChanges,
  { kind, id, before, after }: RecordChange,
): void {
  if (kind === 'collection' && before && after && before.parentId !== after.parentId)
    scopes.add(collectionEnv(id));
  if (kind === 'master' && before && after && !isDeepStrictEqual(before.envs, after.envs)) masters.add(id);
  if (kind !== 'pillar') return;
  if (after && canLeadToRecipe(after)) pids.add(id);
  if (before && (before.pillarenv !== after?.pillarenv || before.name !== after.name))
    vacated.push({ pillarenv: before.pillarenv, name: before.name });
}

/** Merge options can uncover a recipe that was overridden. */
function canLeadToRecipe({ name, value }: Pick<PillarRecord, 'name' | 'value'>): boolean {
  return hasOutline(value) || name === MERGE_OPTIONS_PILLAR;
}

/** Reads the written pillars that can lead to a recipe now. */
export async function readWrittenPillars(store: Store, { pids }: PendingChanges): Promise<PillarRecord[]> {
  const written: PillarRecord[] = [];
  for (const unread = [...pids]; unread.length > 0;) {
    const pillars = await store.pickPillars({ pid: unread.splice(0, LIMITS.batchPillars) });
    written.push(...pillars.filter(canLeadToRecipe));
  }
  return written;
}

/** Returns the minions that may need other values now, as `master/id`, or undefined if any minion may. */
export async function findMinionsToCheck(
  store: Store,
  pending: PendingChanges,
  written: readonly PillarRecord[],
): Promise<string[] | undefined> {
  const scopes = new Set(pending.scopes);
  for (const { pillarenv, name } of [...written, ...pending.vacated])
    if (!scopes.has(pillarenv) && !(await isSelfContainedLookup(store, name))) scopes.add(pillarenv);
  const minions = new Set(pending.minions);
  for (const master of pending.masters)
    for await (const minion of iterateRows((page) => store.listMinions({ master }, page)))
      minions.add(formatMinionKey(minion));
  const collections: string[] = [];
  for (const scope of scopes) {
    const env = parseEnv(scope);
    if (env.kind === 'minion') minions.add(formatMinionKey({ master: env.master, id: env.minionId }));
    if (env.kind === 'collection') collections.push(env.collectionId);
    if (env.kind === 'plain' && (await isServed(store, scope))) return undefined;
  }
  const subtree = [...(await includeDescendants(store, collections))];
  const members = subtree.length === 0 ? [] : await store.pickMinionKeys({ collections: subtree });
  return [...minions.union(new Set(members))];
}

async function isServed(store: Store, env: string): Promise<boolean> {
  return env === BASE_ENV || (await store.listMasters()).some(({ envs }) => envs.includes(env));
}

/**
 * Whether a name is a lookup secret's, and none of its values leads to a recipe. Most of them are in a scope that all
 * minions of a master have.
 */
async function isSelfContainedLookup(store: Store, pillarName: string): Promise<boolean> {
  const lookupName = getLookupName(pillarName);
  if (lookupName === undefined) return false;
  for (const name of new Set([pillarName, toLookupPillarName({ name: lookupName })])) {
    const range = { from: name, upTo: name, begins: LOOKUP_PILLAR_PREFIX };
    const namesakes = await store.pickPillars({ tgtType: ['root', 'collection', 'minion'], name: range });
    if (namesakes.some(({ value }) => unlessInvalid(() => readOutline(value))?.refersTo.size)) return false;
  }
  return true;
}
