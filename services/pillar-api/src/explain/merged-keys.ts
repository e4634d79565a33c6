import {
  ColonnadeError,
  type Explained,
  LIMITS,
  MERGE_OPTIONS,
  type MergeStrategy,
  readMergeOptions,
  SECRET_MASK,
} from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import { mergeValues, strategyOf, traceMerge } from '@colonnade/merge';
import { canonicalBytes, type Value } from '@colonnade/value';
import type { SupposedChange } from './supposed-changes.ts';

type Key = Explained['keys'][number];
type Store = Pick<EstateStore, 'getPillar' | 'getVersion'>;
/** One environment's contribution to a key. `value` is undefined if it is secret or purged. */
type Part = { origin: string; isSecret: boolean; value: Value | undefined };

/**
 * Fills in the keys that the minion's merge options cover. The merger has picked their records, but it doesn't know past
 * or unsaved values.
 * @throws ColonnadeError `unavailable` if a record has changed since | `conflict` | `too_large`
 */
export async function explainMergedKeys(
  store: Store,
  answer: Explained,
  changes: readonly SupposedChange[],
  omitValues: boolean,
): Promise<Explained> {
  const options = answer.keys.find(({ name }) => name === MERGE_OPTIONS);
  if (options === undefined) return answer;
  const partsOf = ({ winner, overrode }: Key) =>
    Promise.all([...overrode.toReversed(), winner].map((one) => readPart(store, one, changes, answer.clock)));
  const strategies = readMergeOptions((await partsOf(options)).map(requireValue));
  const keys: Key[] = [];
  let room: number = LIMITS.natsPayloadBytes;
  for (const key of answer.keys) {
    const merge = key === options ? 'deep' : strategyOf(key.name, strategies(key.name));
    const isMerged = merge !== 'whole' && key.overrode.length > 0;
    const shown = isMerged ? mergedKey(key, await partsOf(key), merge, omitValues) : key;
    room -= canonicalBytes(shown.value).length;
    if (room < 0) throw new ColonnadeError('too_large', 'the merged values');
    keys.push(shown);
  }
  return { ...answer, keys };
}

function mergedKey(key: Key, parts: readonly Part[], merge: MergeStrategy, omitValue: boolean): Key {
  const merged = { ...key, merge, is_secret: parts.some(({ isSecret }) => isSecret) };
  if (omitValue) return merged;
  const paths = traceMerge(parts, merge);
  if (merged.is_secret) return { ...merged, paths, value: SECRET_MASK };
  if (parts.some(({ value }) => value === undefined)) return { ...merged, paths, value: null, purged: true };
  return { ...merged, paths, value: mergeValues(parts.map(requireValue), merge) };
}

function requireValue({ value }: Part): Value {
  if (value !== undefined) return value;
  throw new ColonnadeError('conflict', `the history of ${MERGE_OPTIONS} was purged: ask for a later moment`);
}

async function readPart(
  store: Store,
  { pid, pillarenv: origin, change, version }: Key['winner'],
  changes: readonly SupposedChange[],
  clock: number,
): Promise<Part> {
  const unsaved = change === undefined ? undefined : changes[change];
  if (unsaved !== undefined) return { origin, isSecret: unsaved.is_secret, value: unsaved.value };
  const found = await (version === undefined
    ? store.getPillar(pid ?? '')
    : store.getVersion(pid ?? '', version));
  if (found === undefined || found.tick > clock)
    throw new ColonnadeError('unavailable', 'a pillar changed during this request: try again');
  const isHidden = found.isSecret || ('purged' in found && found.purged);
  return { origin, isSecret: found.isSecret, value: isHidden ? undefined : found.value };
}
