// Finds and reads the minions that a change can affect, so that a comparison can skip the rest.
import { parseEnv } from '@colonnade/contracts';
import { type EstateView, splitMinionKey } from '@colonnade/estate-store';
import { byStoreOrder, keyOf } from '../minions/reach.ts';
import type { Both } from './compare.ts';
import type { Minion } from './mutated.ts';
import { inPieces, KEYS_AT_ONCE } from './pieces.ts';
import { collectionsIn, type EstateChange, keepShared, readMinions } from './read-change.ts';

/** A minion after the change. `stored` is undefined if the change creates it. */
export type Member = { minion: Minion; stored: Minion | undefined; collections: Both<readonly string[]> };

/** The collections whose direct members a change can affect, besides the minions that it names. */
export type Reach = ReadonlySet<string> | 'all';

/** @param scopes those whose contents change */
export function findReach({ fleets, movesScopes }: EstateChange, scopes: Iterable<string>): Reach {
  const shared = keepShared(fleets, scopes);
  const roots = collectionsIn(shared);
  if (movesScopes || roots.length < shared.length) return 'all';
  return fleets[0].withAllBelow(roots).union(fleets[1].withAllBelow(roots));
}

/**
 * Yields the minions that the change can affect, in pages. If it can affect a collection, they come in the store's order.
 * @param scopes those whose contents change
 */
export async function* reachedMinions(
  view: EstateView,
  change: EstateChange,
  scopes: Iterable<string>,
  reach = findReach(change, scopes),
): AsyncGenerator<Member[]> {
  if (reach === 'all') return yield* appendCreatedMinions(view.pages('minions'), change);
  if (reach.size === 0) return yield* namedMinions(view, change, scopes);
  const members = await view.pickMinionKeys({ collections: [...reach] });
  const keys = sortInStoreOrder(new Set([...members, ...collectNamedKeys(change, scopes)]));
  yield* appendCreatedMinions(readPages(view, keys), change);
}

/** Yields the minions whose memberships or grains change, and those that own one of the scopes, in pages. */
export async function* namedMinions(
  view: EstateView,
  change: EstateChange,
  scopes: Iterable<string>,
): AsyncGenerator<Member[]> {
  for await (const keys of inPieces(collectNamedKeys(change, scopes)))
    yield [...(await readMinions(view, keys))].flatMap(([key, stored]) =>
      toComparedMinion(key, stored, change),
    );
}

function collectNamedKeys(change: EstateChange, scopes: Iterable<string>): Set<string> {
  const owners = [...scopes]
    .map(parseEnv)
    .flatMap((env) => (env.kind === 'minion' ? keyOf({ master: env.master, id: env.minionId }) : []));
  return new Set([...change.minions[1].keys(), ...change.grains.keys(), ...sortInStoreOrder(owners)]);
}

function sortInStoreOrder(keys: Iterable<string>): string[] {
  return Array.from(keys, splitMinionKey).sort(byStoreOrder).map(keyOf);
}

async function* readPages(view: EstateView, keys: readonly string[]): AsyncGenerator<Minion[]> {
  for await (const batch of inPieces(keys))
    yield [...(await view.pickMinions(batch)).values()].filter((minion) => minion !== undefined);
}

/** Yields the stored minions as they are after the change, followed by those that it creates. */
async function* appendCreatedMinions(
  pages: AsyncIterable<readonly Minion[]>,
  change: EstateChange,
): AsyncGenerator<Member[]> {
  let batch: Member[] = [];
  for await (const page of pages) {
    batch.push(...page.flatMap((minion) => toComparedMinion(keyOf(minion), minion, change)));
    if (batch.length < KEYS_AT_ONCE) continue;
    yield batch;
    batch = [];
  }
  yield batch;
  const [stored, changed] = change.minions;
  for await (const keys of inPieces([...changed.keys()].filter((key) => stored.get(key) === undefined)))
    yield keys.flatMap((key) => toComparedMinion(key, undefined, change));
}

function toComparedMinion(
  key: string,
  stored: Minion | undefined,
  { minions: [, changed] }: EstateChange,
): Member[] {
  const minion = changed.has(key) ? changed.get(key) : stored;
  return minion === undefined
    ? []
    : [{ minion, stored, collections: [stored?.collections ?? [], minion.collections] }];
}
