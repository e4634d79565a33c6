import assert from 'node:assert/strict';
import { joinOutline, type MergeStrategy } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/contracts/records';
import { stringifyOrdered, type Value } from '@colonnade/value';
import {
  buildMinionNameFacts,
  createOutlineResolver,
  dropUnreferencedHiddenKeys,
  isHiddenKey,
  type LayeredPillarKey,
  toResolveError,
} from '../src/index.ts';

/** One layer of a name. An outline's `!sealed` fields decrypt to `secret ID`. */
export type TestLayer = { plain: Value } | { whole: Value } | { outline: Value; hidden?: boolean };
export type LayersByName = Record<string, { strategy?: MergeStrategy; layers: readonly TestLayer[] }>;

export const FIELD_IDS = ['00000000000a', '00000000000b'];

/**
 * Builds the pillar of `web-1.example` as pillar-merger would.
 * @throws the error for the first problem
 */
export function deliver(names: LayersByName, mode: 'opened' | 'blind' = 'opened'): Record<string, Value> {
  const plaintexts = new Map<PillarRecord, Value>();
  const toRecord = (layer: TestLayer): PillarRecord => {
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
  const allKeys = Object.entries(names).map(([name, { strategy = 'whole', layers }]): LayeredPillarKey => {
    return { name, strategy, layers: (strategy === 'whole' ? layers.slice(-1) : layers).map(toRecord) };
  });
  const keys = new Map(dropUnreferencedHiddenKeys(allKeys).map((key) => [key.name, key]));
  const facts = buildMinionNameFacts('m1', 'web-1.example');
  const availablePlaintexts = mode === 'blind' ? undefined : plaintexts;
  const { resolve, problems } = createOutlineResolver((name) => keys.get(name), {
    facts,
    plaintexts: availablePlaintexts,
  });
  const pillar = [...keys.values()]
    .filter((key) => !isHiddenKey(key))
    .map(({ name }) => [name, resolve(name).value] as const);
  // The merger's fast path must give the same result.
  const fastResolver = createOutlineResolver((name) => keys.get(name), { facts, plaintexts });
  const jsons = mode === 'blind' ? [] : pillar.map(([name]) => fastResolver.resolveJson(name));
  if (problems[0] !== undefined) {
    assert.ok(mode === 'blind' || jsons.includes(undefined));
    throw toResolveError(problems[0]);
  }
  for (const [i, json] of jsons.entries()) {
    const text = stringifyOrdered(pillar[i]?.[1] ?? null);
    if (json !== undefined || !text.includes('"!')) assert.equal(json, text);
  }
  return Object.fromEntries(pillar);
}
