import assert from 'node:assert/strict';
import { joinOutline, type MergeStrategy } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import { orderedText, type Value } from '@colonnade/value';
import { createResolver, factsOf, faultError, isHidden, type LayeredKey, neededKeys } from '../src/index.ts';

/** One layer of a name. An outline's `!sealed` fields decrypt to `secret ID`. */
export type Layer = { plain: Value } | { whole: Value } | { outline: Value; hidden?: boolean };
export type Names = Record<string, { strategy?: MergeStrategy; layers: readonly Layer[] }>;

export const FIELD_IDS = ['00000000000a', '00000000000b'];

/**
 * Builds the pillar of `web-1.example` as pillar-merger would.
 * @throws the error for the first fault
 */
export function deliver(names: Names, mode: 'opened' | 'blind' = 'opened'): Record<string, Value> {
  const plaintexts = new Map<PillarRecord, Value>();
  const toRecord = (layer: Layer): PillarRecord => {
    if ('plain' in layer) return { isSecret: false, value: layer.plain } as PillarRecord;
    const enc = { $enc: { ct_b64: String(plaintexts.size) } };
    const value =
      'whole' in layer ? enc : joinOutline(enc, { value: layer.outline, hidden: layer.hidden ?? false });
    const record = { isSecret: true, value } as PillarRecord;
    plaintexts.set(
      record,
      'whole' in layer ? layer.whole : Object.fromEntries(FIELD_IDS.map((id) => [id, `secret ${id}`])),
    );
    return record;
  };
  const allKeys = Object.entries(names).map(([name, { strategy = 'whole', layers }]): LayeredKey => {
    return { name, strategy, layers: (strategy === 'whole' ? layers.slice(-1) : layers).map(toRecord) };
  });
  const keys = new Map(neededKeys(allKeys).map((key) => [key.name, key]));
  const facts = factsOf('m1', 'web-1.example');
  const opened = mode === 'blind' ? undefined : plaintexts;
  const { resolve, faults } = createResolver((name) => keys.get(name), {
    facts,
    opened,
  });
  const pillar = [...keys.values()]
    .filter((key) => !isHidden(key))
    .map(({ name }) => [name, resolve(name).value] as const);
  // The merger's fast path must give the same result.
  const fastResolver = createResolver((name) => keys.get(name), { facts, opened: plaintexts });
  const jsons = mode === 'blind' ? [] : pillar.map(([name]) => fastResolver.resolveJson(name));
  if (faults[0] !== undefined) {
    assert.ok(mode === 'blind' || jsons.includes(undefined));
    throw faultError(faults[0]);
  }
  for (const [i, json] of jsons.entries()) {
    const text = orderedText(pillar[i]?.[1] ?? null);
    if (json !== undefined || !text.includes('"!')) assert.equal(json, text);
  }
  return Object.fromEntries(pillar);
}
