// Masks the explanation of a whole merge for a team that can't read its `MASTER.secrets`.
import type { ExplainResponse } from '@colonnade/contracts';
import { isHiddenKey, type LayeredPillarKey } from '@colonnade/merge';
import { findUnreadableScopes, isWithheldName } from '../effects/unreadable-layers.ts';
import { readMergeStrategies } from './merged-keys.ts';
import { readLayers } from './outlines.ts';
import type { ResolvedPreviewChange } from './preview-changes.ts';
import { createPastError, type ExplainGuard } from './team-guard.ts';

type Key = ExplainResponse['keys'][number];
type Store = Parameters<typeof readLayers>[0] & Parameters<typeof readMergeStrategies>[0];

/**
 * Leaves out the keys that an unreadable scope supplies or could supply, and names those that the team has too.
 * @throws ColonnadeError `forbidden` if such a scope had a visible pillar at that time | `unavailable`
 */
export async function maskExplanation(
  store: Store,
  explanation: ExplainResponse,
  changes: readonly ResolvedPreviewChange[],
  { isLookupScope }: ExplainGuard,
): Promise<ExplainResponse> {
  const scopes = findUnreadableScopes(explanation.scopes, isLookupScope);
  if (scopes.unreadable.size === 0) return explanation;
  const isReadable = ({ pillarenv }: { pillarenv: string }) => !scopes.unreadable.has(pillarenv);
  const layered = await readLayers(store, explanation, changes);
  const hasVisibleLayer = (key: LayeredPillarKey) =>
    key.layers.some(
      (layer) =>
        !isReadable(layer) &&
        !('purged' in layer && layer.purged) &&
        !isHiddenKey({ ...key, layers: [layer] }),
    );
  if ([...layered.values()].some(hasVisibleLayer)) throw createPastError(explanation.minion_id);

  // A key with one layer doesn't name its strategy, but an unreadable layer would be merged by it.
  const getStrategy = await readMergeStrategies(store, explanation, changes);
  const find = (name: string) => {
    const key = layered.get(name);
    return key && { ...key, strategy: getStrategy(name) };
  };
  const { shown = [], withheld = [] } = Object.groupBy(
    explanation.keys.filter(({ winner, overrode }) => [winner, ...overrode].some(isReadable)),
    ({ name }) => (isWithheldName(name, find, scopes) ? 'withheld' : 'shown'),
  );
  return {
    ...explanation,
    keys: shown.map((key) => omitOverriddenScopes(key, scopes.unreadable)),
    withheld: { scopes: [...scopes.unreadable], names: withheld.map(({ name }) => name).sort() },
  };
}

/** Returns the keys that only unreadable scopes supply, which `maskExplanation` drops. */
export function listUnreadableNames({ keys }: ExplainResponse, { isLookupScope }: ExplainGuard): Set<string> {
  const isUnreadable = ({ winner, overrode }: Key) =>
    [winner, ...overrode].every(({ pillarenv }) => isLookupScope(pillarenv));
  return new Set(keys.filter(isUnreadable).map(({ name }) => name));
}

function omitOverriddenScopes(key: Key, scopes: ReadonlySet<string>): Key {
  const overrode = key.overrode.filter(({ pillarenv }) => !scopes.has(pillarenv));
  if (overrode.length === key.overrode.length) return key;
  const omit = <Part extends { from: string[] }>(part: Part): Part => ({
    ...part,
    from: part.from.filter((scope) => !scopes.has(scope)),
  });
  const { merge, paths, ...rest } = key;
  const masked = { ...rest, overrode, ...(key.fields && { fields: key.fields.map(omit) }) };
  if (overrode.length === 0 || merge === undefined) return masked;
  return { ...masked, merge, ...(paths && { paths: paths.map(omit) }) };
}
