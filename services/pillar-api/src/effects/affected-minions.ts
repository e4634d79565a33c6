// Finds and reads the minions that a change can affect, so that a comparison can skip the rest.
import { parseEnv } from '@colonnade/contracts';
import { type EstateView, splitMinionKey } from '@colonnade/estate-store';
import { batchKeys, KEYS_PER_QUERY } from '../estate/key-batches.ts';
import { compareMinionKeys, formatMinionKey } from '../minions/reach.ts';
import type { BeforeAfter } from './before-after.ts';
import { extractCollectionIds, filterSharedScopes, type RecordDiff, readMinions } from './estate-diff.ts';
import type { MinionMemberships } from './simulate-mutations.ts';

/** A minion after the change. `stored` is undefined if the change creates it. */
export type ComparedMinion = {
  minion: MinionMemberships;
  stored: MinionMemberships | undefined;
  collections: BeforeAfter<readonly string[]>;
};

/** The collections whose direct members a change can affect, besides the minions and masters that it names. */
export type AffectedCollections = ReadonlySet<string> | 'all';

/** @param scopes those whose contents change */
export function findAffectedCollections(
  { fleets, movedCollections }: RecordDiff,
  scopes: Iterable<string>,
): AffectedCollections {
  const shared = filterSharedScopes(fleets, scopes);
  const changed = extractCollectionIds(shared);
  if (changed.length < shared.length) return 'all';
  const roots = [...changed, ...movedCollections];
  return fleets[0].withDescendants(roots).union(fleets[1].withDescendants(roots));
}

/**
 * Yields the minions that the change can affect, in pages. If it can affect a collection or a master, they come in the store's order.
 * @param scopes those whose contents change
 */
export async function* streamAffectedMinions(
  view: EstateView,
  change: RecordDiff,
  scopes: Iterable<string>,
  reach = findAffectedCollections(change, scopes),
): AsyncGenerator<ComparedMinion[]> {
  if (reach === 'all') return yield* appendCreatedMinions(view.pages('minions'), change);
  if (reach.size + change.envMasters.length === 0)
    return yield* streamDirectlyAffectedMinions(view, change, scopes);
  const members = reach.size === 0 ? [] : await view.pickMinionKeys({ collections: [...reach] });
  const ofMasters = await readMinionKeysOfMasters(view, change.envMasters);
  const keys = sortInStoreOrder(new Set([...members, ...ofMasters, ...collectNamedKeys(change, scopes)]));
  yield* appendCreatedMinions(readPages(view, keys), change);
}

/**
 * Like `streamAffectedMinions`, but of the members of the affected scopes it reads only those that are selected.
 * @param select returns `master/id` keys, given the collections whose direct members matter, or undefined for all minions
 */
export async function* streamSelectedMinions(
  view: EstateView,
  change: RecordDiff,
  scopes: readonly string[],
  select: (collections: readonly string[] | undefined) => Promise<ReadonlySet<string>>,
): AsyncGenerator<ComparedMinion[]> {
  const reach = change.envMasters.length > 0 ? 'all' : findAffectedCollections(change, scopes);
  if (reach !== 'all' && reach.size === 0) return yield* streamDirectlyAffectedMinions(view, change, scopes);
  const collections = reach === 'all' ? undefined : [...reach];
  let members = await select(collections);
  if (collections !== undefined && members.size > 0)
    members = members.intersection(new Set(await view.pickMinionKeys({ collections })));
  const keys = sortInStoreOrder(members.union(collectNamedKeys(change, scopes)));
  yield* appendCreatedMinions(readPages(view, keys), change);
}

/** Yields the minions whose memberships or grains change, and those that own one of the scopes, in pages. */
export async function* streamDirectlyAffectedMinions(
  view: EstateView,
  change: RecordDiff,
  scopes: Iterable<string>,
): AsyncGenerator<ComparedMinion[]> {
  for await (const keys of batchKeys(collectNamedKeys(change, scopes)))
    yield [...(await readMinions(view, keys))].flatMap(([key, stored]) =>
      toComparedMinion(key, stored, change),
    );
}

/** Returns `master/id` keys. */
export async function readMinionKeysOfMasters(
  view: EstateView,
  masters: readonly string[],
): Promise<string[]> {
  const keys: string[] = [];
  for (const master of masters)
    for (let above: string | undefined = ''; above !== undefined;) {
      const page: readonly MinionMemberships[] = await view.pickMinionRange(
        master,
        { above },
        KEYS_PER_QUERY,
      );
      keys.push(...page.map(formatMinionKey));
      above = page[KEYS_PER_QUERY - 1]?.id;
    }
  return keys;
}

function collectNamedKeys(change: RecordDiff, scopes: Iterable<string>): Set<string> {
  const owners = [...scopes]
    .map(parseEnv)
    .flatMap((env) =>
      env.kind === 'minion' ? formatMinionKey({ master: env.master, id: env.minionId }) : [],
    );
  return new Set([...change.minions[1].keys(), ...change.grains.keys(), ...sortInStoreOrder(owners)]);
}

function sortInStoreOrder(keys: Iterable<string>): string[] {
  return Array.from(keys, splitMinionKey).sort(compareMinionKeys).map(formatMinionKey);
}

async function* readPages(view: EstateView, keys: readonly string[]): AsyncGenerator<MinionMemberships[]> {
  for await (const batch of batchKeys(keys))
    yield [...(await view.pickMinions(batch)).values()].filter((minion) => minion !== undefined);
}

/** Yields the stored minions as they are after the change, followed by those that it creates. */
async function* appendCreatedMinions(
  pages: AsyncIterable<readonly MinionMemberships[]>,
  change: RecordDiff,
): AsyncGenerator<ComparedMinion[]> {
  let batch: ComparedMinion[] = [];
  for await (const page of pages) {
    batch.push(...page.flatMap((minion) => toComparedMinion(formatMinionKey(minion), minion, change)));
    if (batch.length < KEYS_PER_QUERY) continue;
    yield batch;
    batch = [];
  }
  yield batch;
  const [stored, changed] = change.minions;
  for await (const keys of batchKeys([...changed.keys()].filter((key) => stored.get(key) === undefined)))
    yield keys.flatMap((key) => toComparedMinion(key, undefined, change));
}

function toComparedMinion(
  key: string,
  stored: MinionMemberships | undefined,
  { minions: [, changed] }: RecordDiff,
): ComparedMinion[] {
  const minion = changed.has(key) ? changed.get(key) : stored;
  return minion === undefined
    ? []
    : [{ minion, stored, collections: [stored?.collections ?? [], minion.collections] }];
}
