import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { test } from 'node:test';
import { fc } from '@colonnade/test-support/property';
import { fromPlain, toPlain, type Value } from '@colonnade/value';
import { declaresPropertyInAnyBranch } from './match-defaults.ts';
import { indexSchema } from './schema-index.ts';
import { compileSchema, type SchemaValidator } from './validator.ts';
import { applyDefaults } from './with-defaults.ts';

const NAMES = ['a', 'b', 'c', 'kind'] as const;
const DEFS = ['one', 'two'] as const;
const DRAFT_07 = 'http://json-schema.org/draft-07/schema#';

type Plain = Record<string, unknown>;

const scalar = fc.constantFrom<unknown>(0, 1, 5, 'x', 'y', true, null, 1.5);
const leaf: fc.Arbitrary<unknown> = fc.oneof(
  fc.constantFrom<unknown>(
    true,
    {},
    { type: 'integer' },
    { type: 'string' },
    { const: 'x' },
    { const: 1 },
    { minimum: 1 },
    { enum: ['x', 1] },
    { type: ['integer', 'string'], default: 0 },
    { not: { const: 5 } },
    false,
  ),
);

/** Schemas with branches, conditions, closed objects, and references to definitions or to the root. */
const schemaArbitrary: fc.Arbitrary<{ schema: Plain; dialect: string }> = fc
  .record({
    root: fc.letrec<{ schema: Plain; property: unknown }>((tie) => ({
      property: fc.oneof(
        { maxDepth: 3, depthSize: 'small', withCrossShrink: true },
        leaf,
        fc.constantFrom<unknown>(...DEFS.map((name) => ({ $ref: `#/$defs/${name}` })), { $ref: '#' }),
        tie('schema'),
      ),
      schema: fc.oneof(
        { maxDepth: 3, depthSize: 'small', withCrossShrink: true },
        fc.constantFrom<Plain>(...DEFS.map((name) => ({ $ref: `#/$defs/${name}` }))),
        fc.record(
          {
            properties: fc.dictionary(fc.constantFrom(...NAMES), tie('property'), {
              maxKeys: 3,
              noNullPrototype: true,
            }),
            allOf: fc.array(tie('schema'), { minLength: 1, maxLength: 2 }),
            anyOf: fc.array(tie('schema'), { minLength: 1, maxLength: 3 }),
            oneOf: fc.array(tie('schema'), { minLength: 1, maxLength: 3 }),
            if: tie('schema'),
            // biome-ignore lint/suspicious/noThenProperty: a keyword of JSON Schema
            then: tie('schema'),
            else: tie('schema'),
            additionalProperties: fc.constantFrom<unknown>(true, false, { type: 'string' }),
            unevaluatedProperties: fc.constantFrom<unknown>(false),
            required: fc.subarray([...NAMES], { maxLength: 1 }),
            dependentSchemas: fc.dictionary(fc.constantFrom(...NAMES), tie('schema'), {
              maxKeys: 1,
              noNullPrototype: true,
            }),
            patternProperties: fc.constantFrom<unknown>({ '^a': { type: 'integer' } }),
          },
          { requiredKeys: [] },
        ),
      ),
    })).schema,
    defs: fc.array(
      fc.record(
        {
          properties: fc.dictionary(
            fc.constantFrom(...NAMES),
            fc.oneof(
              leaf,
              fc.constantFrom<unknown>({ $ref: '#/$defs/one' }, { $ref: '#/$defs/two' }, { $ref: '#' }),
            ),
            { maxKeys: 3, noNullPrototype: true },
          ),
          oneOf: fc.array(
            fc.record({
              properties: fc.dictionary(fc.constantFrom(...NAMES), leaf, {
                maxKeys: 2,
                noNullPrototype: true,
              }),
            }),
            { minLength: 1, maxLength: 2 },
          ),
          additionalProperties: fc.constant(false),
        },
        { requiredKeys: [] },
      ),
      { minLength: 2, maxLength: 2 },
    ),
    dialect: fc.constantFrom('2020-12', '07'),
  })
  .map(({ root, defs, dialect }) => {
    const $defs = { one: defs[0], two: defs[1] };
    if (dialect === '2020-12') return { schema: { ...root, $defs }, dialect };
    return { schema: { $schema: DRAFT_07, ...root, $defs }, dialect };
  });

const instance: fc.Arbitrary<Value> = fc
  .dictionary(
    fc.constantFrom(...NAMES, 'other'),
    fc.oneof(scalar, fc.dictionary(fc.constantFrom(...NAMES), scalar, { maxKeys: 3, noNullPrototype: true })),
    { maxKeys: 4, noNullPrototype: true },
  )
  .map(fromPlain);
const defaultsArbitrary = fc
  .dictionary(fc.constantFrom(...NAMES, 'other'), scalar, { minKeys: 1, maxKeys: 4, noNullPrototype: true })
  .map((plain) => new Map(Object.entries(plain).map(([name, value]) => [name, fromPlain(value)])));

function tryCompile(schema: Plain): SchemaValidator | undefined {
  try {
    return compileSchema(fromPlain(schema));
  } catch {
    return undefined;
  }
}

/** Digests a location, following references a few levels deep. Equivalent locations have the same digest. */
function createUnfold(index: SchemaValidator['index']) {
  const digests = new Map<string, string>();
  const unfold = (location: string, levels: number): string => {
    const key = `${levels} ${location}`;
    const result = digests.get(key) ?? digest(expand(index.at(location), location, levels));
    digests.set(key, result);
    return result;
  };
  const expand = (schema: unknown, location: string, levels: number): unknown => {
    if (Array.isArray(schema)) return schema.map((item, i) => expand(item, `${location}/${i}`, levels));
    if (typeof schema === 'bigint') return Number(schema);
    if (typeof schema !== 'object' || schema === null) return schema;
    const entries = Object.entries(schema).map(([key, value]): [string, unknown] => {
      const target = key === '$ref' ? index.getRefTarget(location) : undefined;
      if (target === undefined) return [key, expand(value, `${location}/${key}`, levels)];
      return [key, levels === 0 ? '…' : unfold(target, levels - 1)];
    });
    return Object.fromEntries(entries.filter(([key]) => key !== '$defs' && key !== '$schema').sort());
  };
  return unfold;
}

const digest = (value: unknown) => createHash('sha256').update(JSON.stringify(value)).digest('hex');

test('the result accepts exactly the same instances as the original schema', async () => {
  let runCount = 0;
  await fc.assert(
    fc.property(
      schemaArbitrary,
      defaultsArbitrary,
      fc.array(instance, { minLength: 12, maxLength: 12 }),
      (sample, saved, instances) => {
        const before = tryCompile(sample.schema);
        fc.pre(before !== undefined);
        runCount += 1;
        const { schema, applied, leftOut } = applyDefaults(before, saved);
        const after = compileSchema(schema);
        assert.deepEqual([...applied, ...leftOut.map(({ name }) => name)].sort(), [...saved.keys()].sort());
        for (const value of instances)
          assert.equal(
            after.isValidAt('', value),
            before.isValidAt('', value),
            JSON.stringify(toPlain(value)),
          );
        for (const name of applied) assert.ok(declaresPropertyInAnyBranch(after, '', name));
      },
    ),
    { numRuns: 100 },
  );
  assert.ok(runCount >= 100);
});

test('referenced schemas look the same to their other users, and the input is not mutated', async () => {
  await fc.assert(
    fc.property(schemaArbitrary, defaultsArbitrary, ({ schema: plain }, saved) => {
      const before = tryCompile(plain);
      fc.pre(before !== undefined);
      const text = JSON.stringify(toPlain(before.index.at('') ?? null));
      const after = indexSchema(applyDefaults(before, saved).schema);
      assert.equal(JSON.stringify(toPlain(before.index.at('') ?? null)), text);
      const digestTargets = (index: SchemaValidator['index']) => {
        const unfold = createUnfold(index);
        const refTargets = index.locations.flatMap((location) => index.getRefTarget(location) ?? []);
        return refTargets.map((target) => unfold(target, 3));
      };
      const targetsBefore = new Set(digestTargets(before.index));
      const targetsAfter = new Set(digestTargets(after));
      for (const target of targetsAfter)
        assert.ok(targetsBefore.has(target), `a target that was not there: ${target}`);
    }),
    { numRuns: 150 },
  );
});
