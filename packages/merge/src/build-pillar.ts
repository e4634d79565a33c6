import { ColonnadeError, isExportStopPillarName } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/contracts/records';
import { attachRawJson, type Value, type ValueObject } from '@colonnade/value';
import { mergeValues } from './deep-merge.ts';
import { isHiddenKey } from './delivery.ts';
import type { LayeredPillarKey } from './layers.ts';
import { hasOutlineLayer } from './outlines/needed-keys.ts';
import { createOutlineResolver, type OutlineResolver } from './outlines/resolve.ts';
import type { MinionNameFacts } from './outlines/resolver-state.ts';
import { toResolveError } from './outlines/unresolvable.ts';

/**
 * Builds a minion's pillar from its keys and their decrypted secrets. `marked` names the values that still contain
 * markers because they have numeric keys, bytes or large integers. A resolved outline is kept only as JSON text, so it
 * can be passed to `stringifyOrdered` but not inspected.
 * @throws ColonnadeError `value_invalid` for a marker that cannot be resolved
 */
export function buildPillar(
  keys: readonly LayeredPillarKey[],
  facts: MinionNameFacts,
  plaintexts: ReadonlyMap<PillarRecord, Value>,
  grains?: ValueObject,
): { pillar: ValueObject; marked: string[] } {
  const pillar: ValueObject = Object.create(null);
  const marked: string[] = [];
  const getPlainValue = (record: PillarRecord) => {
    const value = record.isSecret ? plaintexts.get(record) : record.value;
    // This cannot happen, because every secret was decrypted, but a partial pillar must never be sent.
    if (value === undefined) throw new ColonnadeError('internal', 'a secret was not decrypted');
    return value;
  };
  let resolver: OutlineResolver | undefined;
  for (const key of keys) {
    if (!hasOutlineLayer(key)) pillar[key.name] = mergeValues(key.layers.map(getPlainValue), key.strategy);
    else if (!isHiddenKey(key)) {
      resolver ??= createOutlineResolver(createKeyFinder(keys), { facts, grains, plaintexts });
      const json = resolver.resolveJson(key.name);
      if (json !== undefined) {
        if (!isExportStopPillarName(key.name)) pillar[key.name] = attachRawJson({}, json);
        continue;
      }
      const { value, isMarked } = resolver.resolve(key.name);
      if (resolver.problems[0] !== undefined) throw toResolveError(resolver.problems[0]);
      pillar[key.name] = value;
      if (isMarked) marked.push(key.name);
    }
  }
  return { pillar, marked };
}

function createKeyFinder(keys: readonly LayeredPillarKey[]): (name: string) => LayeredPillarKey | undefined {
  const byName = new Map(keys.map((key) => [key.name, key]));
  return (name) => byName.get(name);
}
