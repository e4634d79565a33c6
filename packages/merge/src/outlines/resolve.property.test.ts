import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MERGE_STRATEGIES, type MergeStrategy } from '@colonnade/contracts';
import { getCaseCount } from '@colonnade/test-support/generated-cases';
import { fc } from '@colonnade/test-support/property';
import { stringifyCanonical, type Value } from '@colonnade/value';
import { deliver, FIELD_IDS, type LayersByName, type TestLayer } from '../../test/outlines.ts';

/** An independent resolver that follows the manual's rules literally, with no size limits, caching or shared code. */

type Mapping = Record<string, Value>;
class Refused extends Error {}

const isMap = (value: Value | undefined): value is Mapping =>
  typeof value === 'object' && value !== null && !Array.isArray(value);
const getTag = (value: Value | undefined) =>
  isMap(value) ? Object.keys(value).find((key) => key[0] === '!') : undefined;

function merge(below: Value | undefined, above: Value, strategy: MergeStrategy): Value {
  if (isMap(below) && isMap(above) && !getTag(below) && !getTag(above)) {
    const members = Object.entries(above).map(([key, value]) => [key, merge(below[key], value, strategy)]);
    return { ...below, ...Object.fromEntries(members) };
  }
  if (!Array.isArray(below) || !Array.isArray(above) || strategy === 'deep') return above;
  const items = [...below, ...above];
  if (strategy === 'deep_append') return items;
  return items.filter(
    (item, i) => items.findIndex((other) => stringifyCanonical(other) === stringifyCanonical(item)) === i,
  );
}

/** A resolved value in which each secret part is wrapped as `{secret: …}`. */
const holdsSecret = (value: Value) => stringifyCanonical(value).includes('"secret":');
const unwrap = (value: Value): Value => {
  if (Array.isArray(value)) return value.map(unwrap);
  if (!isMap(value)) return value;
  if ('secret' in value) return unwrap(value.secret as Value);
  return Object.fromEntries(Object.entries(value).map(([key, member]) => [key, unwrap(member)]));
};

function deliverNaively(names: LayersByName): Mapping {
  const getEffectiveLayers = (name: string) => {
    const { strategy = 'whole', layers = [] } = names[name] ?? {};
    return strategy === 'whole' ? layers.slice(-1) : layers;
  };
  const mergeName = (name: string): Value | undefined =>
    getEffectiveLayers(name).reduce<Value | undefined>(
      (below, layer) => merge(below, Object.values(layer)[0] as Value, names[name]?.strategy ?? 'whole'),
      undefined,
    );
  const follow = (path: string, inProgress: readonly Value[]): Value => {
    const [name = '', ...keys] = path.split(':');
    let isSecret = getEffectiveLayers(name).some((layer) => 'whole' in layer);
    let node = mergeName(name);
    for (const key of keys) {
      if (getTag(node) !== undefined) node = resolve(node as Value, inProgress);
      for (; isMap(node) && 'secret' in node; isSecret = true) node = node.secret;
      node = isMap(node) ? node[key] : undefined;
    }
    if (node === undefined) throw new Refused();
    return isSecret ? { secret: resolve(node, inProgress) } : resolve(node, inProgress);
  };
  const resolve = (value: Value, inProgress: readonly Value[]): Value => {
    if (Array.isArray(value)) return value.map((item) => resolve(item, inProgress));
    if (!isMap(value)) return value;
    const tag = getTag(value);
    if (tag === undefined)
      return Object.fromEntries(
        Object.entries(value).map(([key, member]) => [key, resolve(member, inProgress)]),
      );
    const content = value[tag] as string;
    if (tag === '!sealed') return { secret: `secret ${content}` };
    if (inProgress.includes(value)) throw new Refused();
    const target = follow(tag.endsWith('ref') ? content : content.slice(3, -1), [...inProgress, value]);
    if (holdsSecret(target) && !tag.startsWith('!secret')) throw new Refused();
    if (tag.endsWith('ref')) return target;
    if (!['string', 'bigint'].includes(typeof unwrap(target))) throw new Refused();
    return holdsSecret(target) ? { secret: `<${unwrap(target)}` } : `<${target}`;
  };
  const delivered = Object.keys(names).filter(
    (name) => !getEffectiveLayers(name).some((layer) => 'hidden' in layer && layer.hidden),
  );
  return Object.fromEntries(delivered.map((name) => [name, unwrap(resolve(mergeName(name) ?? null, []))]));
}

const NAMES = ['a', 'b', 'c'];
const key = fc.constantFrom('x', 'y');
const path = fc
  .tuple(fc.constantFrom(...NAMES), fc.array(key, { minLength: 1, maxLength: 2 }), fc.nat(9))
  .map(([name, keys, cut]) => [name, ...keys.slice(0, cut === 0 ? 0 : cut < 7 ? 1 : 2)].join(':'));
const scalar = fc.constantFrom<Value>('t', 'u', 1n, true, null);
const marker = fc.oneof<fc.Arbitrary<Value>[]>(
  fc.constantFrom(...FIELD_IDS).map((id) => ({ '!sealed': id })),
  fc.tuple(fc.constantFrom('!ref', '!secret-ref'), path).map(([tag, target]) => ({ [tag]: target })),
  fc
    .tuple(fc.constantFrom('!text', '!secret-text'), path)
    .map(([tag, target]) => ({ [tag]: `<\${${target}}` })),
);
const createTreeArbitrary = (leaf: fc.Arbitrary<Value>): fc.Arbitrary<Value> => {
  const member = fc.oneof<fc.Arbitrary<Value>[]>(
    leaf,
    fc.record({ x: leaf, y: leaf }),
    fc.array(leaf, { maxLength: 2 }),
  );
  return fc.record({ x: member, y: member }, { requiredKeys: ['x'] });
};
const layer = fc.oneof<fc.WeightedArbitrary<TestLayer>[]>(
  { weight: 3, arbitrary: createTreeArbitrary(scalar).map((plain) => ({ plain })) },
  { weight: 1, arbitrary: createTreeArbitrary(scalar).map((whole) => ({ whole })) },
  {
    weight: 5,
    arbitrary: fc.record({
      outline: createTreeArbitrary(fc.oneof(scalar, scalar, marker)),
      hidden: fc.constantFrom(false, false, true),
    }),
  },
);
const name = fc.record({
  strategy: fc.constantFrom(...MERGE_STRATEGIES),
  layers: fc.array(layer, { minLength: 1, maxLength: 3 }),
});

function getOutcome(run: () => Mapping, isRefusal: (error: unknown) => boolean): string {
  try {
    return stringifyCanonical(run());
  } catch (error) {
    if (isRefusal(error)) return 'refused';
    throw error;
  }
}

test('agrees with a reference resolver on overrides, deep merges, cycles and hidden pillars', async () => {
  const counts = { refused: 0, resolved: 0 };
  const isInvalid = (error: unknown) => (error as { code?: string }).code === 'value_invalid';
  await fc.assert(
    fc.property(fc.record({ a: name, b: name, c: name }), (names) => {
      const expected = getOutcome(
        () => deliverNaively(names),
        (error) => error instanceof Refused,
      );
      assert.equal(
        getOutcome(() => deliver(names), isInvalid),
        expected,
      );
      counts[expected === 'refused' ? 'refused' : 'resolved'] += 1;

      // Without plaintext, the resolver must reveal no secrets. It must also find the same errors, unless a whole
      // secret hides them.
      const blind = getOutcome(() => deliver(names, 'blind'), isInvalid);
      assert.doesNotMatch(blind, /secret 0/u);
      if (expected !== 'refused' || !stringifyCanonical(names as never).includes('"whole":'))
        assert.equal(blind === 'refused', expected === 'refused');
    }),
    { numRuns: getCaseCount(50_000, 3000) },
  );
  assert.ok(counts.refused > 100 && counts.resolved > 100, JSON.stringify(counts));
});
