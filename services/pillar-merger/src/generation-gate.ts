// Decides whether a request may be answered from the estate, or needs the generation that the hooks last accepted.
import { LOOKUP_DIGEST_KEY } from '@colonnade/contracts';
import type { Clock, MinionStateRow, SecretUse } from '@colonnade/estate-store';
import { AUTO_ENV, type PillarenvPolicy, resolveScopes, unlessInvalid } from '@colonnade/merge';
import { digestPolicyContent } from '@colonnade/policies/text';
import { compileForHooks } from './compile.ts';
import type { CachedView } from './estate-view.ts';
import { captureMinionScopes } from './lookups/minion-scopes.ts';
import { listRecentDigests } from './lookups/used-digest.ts';
import type { GenerationGate } from './serve-generation.ts';

type Minion = { master: string; minionId: string };

/** `withUse` also reads the record of the minion's lookups. */
export type ReadMinionState = (
  incarnation: string,
  minion: { master: string; id: string },
  withUse?: boolean,
) => Promise<(MinionStateRow & { use?: SecretUse | undefined }) | undefined>;

/**
 * Returns undefined if no hook has a say in the request: its master serves live pillars, the minion is unregistered, or
 * none of the scopes is among those that hooks see.
 */
export function findGenerationGate(
  view: CachedView,
  request: Minion & { pillarenv: string },
  scopes: readonly string[],
  policy: PillarenvPolicy,
): GenerationGate | undefined {
  const { master, minionId } = request;
  const minion = view.servesGenerations(master) ? view.minion(master, minionId) : undefined;
  if (minion === undefined) return undefined;
  const autoScopes = resolveScopes(AUTO_ENV, minion, view.tree()).scopes;
  if (!scopes.some((scope) => autoScopes.includes(scope))) return undefined;
  const isDefault = view.master(master)?.serve === undefined;
  return {
    autoScopes,
    partial: autoScopes.every((scope) => scopes.includes(scope))
      ? undefined
      : new Map(scopes.map((scope) => [scope, autoScopes.includes(scope) ? view.scope(scope) : undefined])),
    key: isDefault ? view.generationKey(master) : undefined,
    omitsEmptyCollections: isDefault,
    compiled: unlessInvalid(() => compileForHooks(view, request, policy).compiled),
    scopes: captureMinionScopes(view, request, scopes),
  };
}

/**
 * Returns a result only if the current pillar is the one that the minion's last generation activated. This goes by
 * hook-runner's report in the store, so it works while hook-runner is down.
 */
export async function findCurrentAcceptance(
  { compiled, scopes }: GenerationGate,
  { master, minionId: id }: Minion,
  { incarnation }: Clock,
  readState: ReadMinionState,
): Promise<{ generation?: string } | undefined> {
  if (compiled === undefined) return undefined;
  // Without the report, hook-runner can still answer.
  const read = (withUse: boolean) => readState(incarnation, { master, id }, withUse).catch(() => undefined);
  const hasLookups = LOOKUP_DIGEST_KEY in compiled.pillar;
  const state = await read(hasLookups);
  if (state === undefined || state.isRejected) return undefined;
  if (hasLookups || state.digest !== digestPolicyContent(compiled)) {
    const use = hasLookups ? state.use : (await read(true))?.use;
    // Lookups are live, so it doesn't matter which of their digests the generation has.
    const matches = (digest: string | undefined) => state.digest === digestWithLookups(compiled, digest);
    if (scopes === undefined || !listRecentDigests(scopes, use).some(matches)) return undefined;
  }
  return state.acceptedGeneration === undefined ? {} : { generation: state.acceptedGeneration };
}

function digestWithLookups(compiled: NonNullable<GenerationGate['compiled']>, secrets: string | undefined) {
  const { [LOOKUP_DIGEST_KEY]: _, ...pillar } = compiled.pillar;
  if (secrets !== undefined) pillar[LOOKUP_DIGEST_KEY] = { secrets };
  return digestPolicyContent({ ...compiled, pillar });
}
