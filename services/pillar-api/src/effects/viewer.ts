// Limits a comparison to what a team may see. Nothing that is shown may depend on a record that it can't read.
import { collectionEnv, minionEnv, minionTarget, parseEnv, type Rights } from '@colonnade/contracts';
import type { EstateView } from '@colonnade/estate-store';
import { BASE_ENV, withAncestors } from '@colonnade/merge';
import { createMergeAccess } from '../minions/merge-access.ts';
import { formatMinionKey } from '../minions/reach.ts';
import type { ComparedMinion } from './affected-minions.ts';
import { mapBeforeAfter } from './before-after.ts';
import type { PendingSchemaCheck, PillarComparison } from './compare.ts';
import type { EstateDiff } from './estate-diff.ts';
import type { ScopePillars } from './merging.ts';
import type { ReferenceGraph } from './reference-graph.ts';

export type EffectsViewer = Awaited<ReturnType<typeof createEffectsViewer>>;

export async function createEffectsViewer(
  view: EstateView,
  rights: Rights,
  { fleets, grains }: EstateDiff,
  graphs: readonly ReferenceGraph[],
) {
  const before = await createMergeAccess(view, rights, fleets[0].tree);
  const after =
    fleets[0].tree === fleets[1].tree ? before : await createMergeAccess(view, rights, fleets[1].tree);
  const referencedLookups = new Set<string>();
  const canReadCollection = (tgtId: string) => after.canRead({ tgtType: 'collection', tgtId });
  const canSee = ({ minion, collections }: ComparedMinion) =>
    after.canSee(minion) && before.listUnreadable(collections[0]).length === 0;
  const canReadEnv = (env: string | undefined) => env === undefined || after.canReadEnv(env);
  const isForeignSchema = ({ schemas: [, { collectionId }] }: PendingSchemaCheck) =>
    collectionId === undefined || !after.ownsCollection(collectionId);
  return {
    canReadCollection,
    canSee,
    canReadSharedScope(scope: string): boolean {
      const env = parseEnv(scope);
      return env.kind === 'collection' ? canReadCollection(env.collectionId) : after.canReadEnv(scope);
    },
    /** Returns the collections that keep the team from seeing one of its own minions, before or after the change. */
    listUnreadable: ({ minion, collections }: ComparedMinion) =>
      after.canRead(minionTarget(minion.id, minion.master))
        ? [...before.listUnreadable(collections[0]), ...after.listUnreadable(collections[1])]
        : [],
    /** Judges by scopes alone, because whether a pillar changes depends on values that the team can't read. */
    isReached({ minion, collections }: ComparedMinion, changed: ReadonlySet<string>): boolean {
      const [previous, current] = mapBeforeAfter(fleets, ({ tree, envs }, i) => [
        ...collections[i],
        ...withAncestors(collections[i], tree).map((id) => collectionEnv(id, tree.get(id)?.owner)),
        ...(envs.get(minion.master) ?? []),
      ]);
      return (
        previous.join() !== current.join() ||
        grains.has(formatMinionKey(minion)) ||
        [BASE_ENV, minionEnv(minion.id, minion.master), ...current].some((scope) => changed.has(scope))
      );
    },
    /** Drops the lookup secrets of `MASTER.secrets`, except those that a reference needs. */
    filterScope(scope: string, pillars: ScopePillars): ScopePillars {
      const env = parseEnv(scope);
      if (env.kind !== 'collection' || !before.lookupCollections.has(env.collectionId)) return pillars;
      const referenced = [...pillars].filter(([name]) => graphs.some(({ referrers }) => referrers.has(name)));
      for (const [name] of referenced) referencedLookups.add(name);
      return new Map(referenced);
    },
    filterOutcomes: (outcomes: readonly PillarComparison[]) =>
      outcomes.filter(({ name, env }) => !referencedLookups.has(name) && canReadEnv(env)),
    /** Drops the checks of the team's own schemas from the merges that it may not read. */
    omitProbingChecks: (member: ComparedMinion, outcomes: readonly PillarComparison[]) =>
      outcomes.map((outcome) =>
        outcome.schemaChecks.length === 0 || (canSee(member) && canReadEnv(outcome.env))
          ? outcome
          : { ...outcome, schemaChecks: outcome.schemaChecks.filter(isForeignSchema) },
      ),
  };
}
