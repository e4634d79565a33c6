// Says which minions and scopes of a comparison a team may see.
import { collectionEnv, minionEnv, minionTarget, parseEnv, type Rights } from '@colonnade/contracts';
import type { EstateView } from '@colonnade/estate-store';
import { AUTO_ENV, type CollectionTree, resolveScopes } from '@colonnade/merge';
import { createMergeAccess } from '../minions/merge-access.ts';
import { formatMinionKey } from '../minions/reach.ts';
import type { ComparedMinion } from './affected-minions.ts';
import { type BeforeAfter, mapBeforeAfter } from './before-after.ts';
import type { PendingSchemaCheck } from './compare.ts';
import type { EstateDiff } from './estate-diff.ts';
import { findUnreadableScopes, type UnreadableScopes } from './unreadable-layers.ts';

export type EffectsViewer = Awaited<ReturnType<typeof createEffectsViewer>>;

export async function createEffectsViewer(
  view: EstateView,
  rights: Rights,
  { fleets, grains, getMasters }: EstateDiff,
) {
  const before = await createMergeAccess(view, rights, fleets[0].tree);
  const after =
    fleets[0].tree === fleets[1].tree ? before : await createMergeAccess(view, rights, fleets[1].tree);
  const lookupScopes = new Set(
    [before, after].flatMap(({ lookupCollections }, i) =>
      Array.from(lookupCollections, (id) => collectionEnv(id, fleets[i]?.tree.get(id)?.owner)),
    ),
  );
  const unreadableByMemberships = new Map<string, BeforeAfter<UnreadableScopes>>();
  const canReadCollection = (tgtId: string) => after.canRead({ tgtType: 'collection', tgtId });
  const canSee = ({ minion, collections }: ComparedMinion) =>
    after.canSee(minion) && before.listUnreadable(collections[0]).length === 0;
  const canReadEnv = (env: string | undefined) => env === undefined || after.canReadEnv(env);
  const isForeignSchema = ({ schemas: [, { collectionId }] }: PendingSchemaCheck) =>
    collectionId === undefined || !after.ownsCollection(collectionId);
  return {
    canReadCollection,
    canSee,
    canReadEnv,
    isForeignSchema,
    canReadSharedScope(scope: string): boolean {
      const env = parseEnv(scope);
      return env.kind === 'collection' ? canReadCollection(env.collectionId) : after.canReadEnv(scope);
    },
    /** Returns the collections that keep the team from seeing one of its own minions, before or after the change. */
    listUnreadable: ({ minion, collections }: ComparedMinion) =>
      after.canRead(minionTarget(minion.id, minion.master))
        ? [...before.listUnreadable(collections[0]), ...after.listUnreadable(collections[1])]
        : [],
    /** Judges by scopes and their order alone, because whether a pillar changes depends on values that the team can't read. */
    isReached({ minion, collections }: ComparedMinion, changed: ReadonlySet<string>): boolean {
      const [previous, current] = mapBeforeAfter(fleets, ({ tree, envs }, i) => [
        ...collections[i],
        ...listSharedScopes(getMasters(minion.master)[i], collections[i], tree),
        ...(envs.get(minion.master) ?? []),
      ]);
      return (
        previous.join() !== current.join() ||
        grains.has(formatMinionKey(minion)) ||
        [minionEnv(minion.id, minion.master), ...current].some((scope) => changed.has(scope))
      );
    },
    /** Whether a scope is a `MASTER.secrets` that the team can't read, but that doesn't keep it from seeing a minion. */
    isLookupScope: (scope: string) => lookupScopes.has(scope),
    findUnreadableScopes({ minion, collections }: ComparedMinion): BeforeAfter<UnreadableScopes> {
      const key = [minion.master, ...collections].join(';');
      const result =
        unreadableByMemberships.get(key) ??
        mapBeforeAfter(fleets, ({ tree }, i) => {
          const scopes = listSharedScopes(getMasters(minion.master)[i], collections[i], tree);
          return findUnreadableScopes(scopes, (scope) => lookupScopes.has(scope));
        });
      unreadableByMemberships.set(key, result);
      return result;
    },
    hasUnreadableEnv: ({ minion }: ComparedMinion) =>
      fleets.some(({ envs }) => envs.get(minion.master)?.some((env) => !canReadEnv(env))),
  };
}

/** Returns the scopes of `auto` in the order of the merge, as they are for any minion with these memberships. */
function listSharedScopes(master: string, collections: readonly string[], tree: CollectionTree) {
  const member = { master, id: '', collections: collections.filter((id) => tree.get(id)) };
  return resolveScopes(AUTO_ENV, member, tree).scopes;
}
