// Finds new values for an environment that every minion would pass over for a narrower scope's shared value.
import {
  isServiceMember,
  LOOKUP_PILLAR_PREFIX,
  type Lookup,
  minionTarget,
  type Place,
  parseLookupPillarName,
} from '@colonnade/contracts';
import type { EstateStore, EstateView, Mutation, PillarDraft, PillarRecord } from '@colonnade/estate-store';
import { streamAffectedMinions } from './affected-minions.ts';
import { resolveLookupInScopes } from './environment-lookups.ts';
import { type RecordDiff, readRecordDiff } from './estate-diff.ts';
import { createLookupScopeReader } from './lookup-scopes.ts';
import { toSharedName } from './reference-graph.ts';

/** `shared` is one of the values that win instead. */
export type ShadowedEnvValue = { lookup: Lookup; shared: PillarRecord };

type SearchOptions = {
  /** Other minions and pillars are left out, so that the result tells the caller nothing about them. */
  canRead: ((place: Place) => boolean) | undefined;
  signal: AbortSignal | undefined;
};

/** @param values the values for environments that the mutations create, move or rename */
export async function findShadowedEnvValue(
  store: Pick<EstateStore, 'openView'>,
  mutations: readonly Mutation[],
  values: readonly PillarDraft[],
  options: SearchOptions,
): Promise<ShadowedEnvValue | undefined> {
  await using view = await store.openView();
  const diff = await readRecordDiff(view, mutations);
  const addedByName = Map.groupBy(diff.pillars.added, ({ name }) => name);
  for (const value of values) {
    const sharedName = toSharedName(value.name);
    const range = { from: sharedName, upTo: sharedName, begins: LOOKUP_PILLAR_PREFIX };
    const stored = await view.pickPillars({ tgtType: ['collection', 'minion'], name: range });
    const rivals = [...stored, ...(addedByName.get(sharedName) ?? [])];
    // Usually both values are in one scope, and no minion has to be read.
    if (rivals.every(({ pillarenv }) => pillarenv === value.pillarenv)) continue;
    const lookup = parseLookupPillarName(value.name);
    const shared = lookup && (await findWinningSharedValue(view, diff, { ...value, lookup }, options));
    if (lookup && shared) return { lookup, shared };
  }
  return undefined;
}

/** Returns undefined as soon as one minion gets the environment's value, and if no minion has its scope yet. */
async function findWinningSharedValue(
  view: EstateView,
  diff: RecordDiff,
  { name, pillarenv, lookup }: PillarDraft & { lookup: Lookup },
  { canRead, signal }: SearchOptions,
): Promise<PillarRecord | undefined> {
  const readContexts = createLookupScopeReader(view, diff, new Set([name, toSharedName(name)]), canRead);
  let shared: PillarRecord | undefined;
  for await (const page of streamAffectedMinions(view, diff, [pillarenv])) {
    signal?.throwIfAborted();
    const members = page.filter(
      ({ minion }) => !isServiceMember(minion) && canRead?.(minionTarget(minion.id, minion.master)) !== false,
    );
    for (const { context } of await readContexts(members)) {
      const scopes = context.scopes[1];
      if (!scopes.some((scope) => scope.get(name)?.pillarenv === pillarenv)) continue;
      const resolution = resolveLookupInScopes(lookup, scopes, context.masterEnvs[1]);
      if (resolution.kind !== 'found') continue;
      if (resolution.winner.name === name) return undefined;
      shared = resolution.winner;
    }
  }
  return shared;
}
