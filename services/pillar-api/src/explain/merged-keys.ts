import {
  ColonnadeError,
  createMergeStrategyLookup,
  type ExplainResponse,
  LIMITS,
  MERGE_OPTIONS_PILLAR,
  type MergeStrategy,
  SECRET_MASK,
} from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import { mergeValues, resolveMergeStrategy, traceMerge } from '@colonnade/merge';
import { toCanonicalBytes, type Value } from '@colonnade/value';
import type { ResolvedPreviewChange } from './preview-changes.ts';

type Key = ExplainResponse['keys'][number];
type Store = Pick<EstateStore, 'getPillar' | 'getVersion'>;
/** One environment's contribution to a key. `value` is undefined if it is secret or purged. */
type Contribution = { origin: string; isSecret: boolean; value: Value | undefined };

/**
 * Fills in the keys that the minion's merge options cover. The merger has picked their records, but it doesn't know past
 * or unsaved values.
 * @throws ColonnadeError `unavailable` if a record has changed since | `conflict` | `too_large`
 */
export async function explainMergedKeys(
  store: Store,
  explanation: ExplainResponse,
  changes: readonly ResolvedPreviewChange[],
  omitValues: boolean,
): Promise<ExplainResponse> {
  const options = explanation.keys.find(({ name }) => name === MERGE_OPTIONS_PILLAR);
  if (options === undefined) return explanation;
  const getStrategy = await readMergeStrategies(store, explanation, changes);
  const keys: Key[] = [];
  let remainingBytes: number = LIMITS.natsPayloadBytes;
  for (const key of explanation.keys) {
    const merge = key === options ? 'deep' : getStrategy(key.name);
    const isMerged = merge !== 'whole' && key.overrode.length > 0;
    const explainedKey = isMerged
      ? buildMergedKey(
          key,
          await readContributions(store, key, changes, explanation.clock),
          merge,
          omitValues,
        )
      : key;
    remainingBytes -= toCanonicalBytes(explainedKey.value).length;
    if (remainingBytes < 0) throw new ColonnadeError('too_large', 'the merged values');
    keys.push(explainedKey);
  }
  return { ...explanation, keys };
}

/**
 * Returns a function that finds how the layers of a name are merged.
 * @throws ColonnadeError as for `explainMergedKeys`
 */
export async function readMergeStrategies(
  store: Store,
  { keys, clock }: ExplainResponse,
  changes: readonly ResolvedPreviewChange[],
): Promise<(name: string) => MergeStrategy> {
  const options = keys.find(({ name }) => name === MERGE_OPTIONS_PILLAR);
  const layers = options === undefined ? [] : await readContributions(store, options, changes, clock);
  const strategies = createMergeStrategyLookup(layers.map(requireValue));
  return (name) => resolveMergeStrategy(name, strategies(name));
}

function readContributions(
  store: Store,
  { winner, overrode }: Key,
  changes: readonly ResolvedPreviewChange[],
  clock: number,
): Promise<Contribution[]> {
  return Promise.all(
    [...overrode.toReversed(), winner].map((origin) => readContribution(store, origin, changes, clock)),
  );
}

function buildMergedKey(
  key: Key,
  contributions: readonly Contribution[],
  merge: MergeStrategy,
  omitValue: boolean,
): Key {
  const merged = { ...key, merge, is_secret: contributions.some(({ isSecret }) => isSecret) };
  if (omitValue) return merged;
  const paths = traceMerge(contributions, merge);
  if (merged.is_secret) return { ...merged, paths, value: SECRET_MASK };
  if (contributions.some(({ value }) => value === undefined))
    return { ...merged, paths, value: null, purged: true };
  return { ...merged, paths, value: mergeValues(contributions.map(requireValue), merge) };
}

function requireValue({ value }: Contribution): Value {
  if (value !== undefined) return value;
  throw new ColonnadeError(
    'conflict',
    `the history of ${MERGE_OPTIONS_PILLAR} was purged: ask for a later moment`,
  );
}

async function readContribution(
  store: Store,
  { pid, pillarenv: origin, change, version }: Key['winner'],
  changes: readonly ResolvedPreviewChange[],
  clock: number,
): Promise<Contribution> {
  const unsaved = change === undefined ? undefined : changes[change];
  if (unsaved !== undefined) return { origin, isSecret: unsaved.is_secret, value: unsaved.value };
  const pillar = await (version === undefined
    ? store.getPillar(pid ?? '')
    : store.getVersion(pid ?? '', version));
  if (pillar === undefined || pillar.tick > clock)
    throw new ColonnadeError('unavailable', 'a pillar changed during this request: try again');
  const isHidden = pillar.isSecret || ('purged' in pillar && pillar.purged);
  return { origin, isSecret: pillar.isSecret, value: isHidden ? undefined : pillar.value };
}
