import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { ColonnadeError } from '@colonnade/contracts';
import { fromPlain, parseValue, toPlain } from '@colonnade/value';
import { compileSchema } from './validator.ts';
import { applyDefaults } from './with-defaults.ts';

const DRAFT_07 = 'http://json-schema.org/draft-07/schema#';

function applyPlainDefaults(schema: unknown, defaults: Record<string, unknown>) {
  const saved = new Map(Object.entries(defaults).map(([name, value]) => [name, fromPlain(value)]));
  const result = applyDefaults(compileSchema(fromPlain(schema)), saved);
  compileSchema(result.schema);
  return { ...result, schema: toPlain(result.schema) };
}

function getRefusalMessage(schema: unknown): string {
  try {
    compileSchema(fromPlain(schema));
  } catch (error) {
    assert.ok(error instanceof ColonnadeError && error.code === 'unprocessable', String(error));
    return error.message;
  }
  return 'taken';
}

const port = { type: 'integer', minimum: 1 };
const node = {
  type: 'object',
  properties: { port, child: { $ref: '#/$defs/node' } },
  additionalProperties: false,
};

describe('with-defaults', () => {
  test('sets a default on its property, replacing the old one and leaving the rest unchanged', () => {
    const schema = {
      type: 'object',
      properties: { port: { ...port, default: 1 }, on: true },
      required: ['on'],
    };
    const { schema: out, applied, leftOut } = applyPlainDefaults(schema, { port: 80, on: false });
    const properties = { port: { ...port, default: 80 }, on: { default: false } };
    assert.deepEqual(out, { ...schema, properties });
    assert.deepEqual([applied, leftOut], [['port', 'on'], []]);
    assert.deepEqual(applyPlainDefaults(schema, {}).schema, schema);
  });

  test('preserves integers, floats and big integers', () => {
    const text = '{"properties":{"a":{"maximum":1.5},"b":{"multipleOf":1.0}}}';
    const saved = new Map([
      ['a', parseValue('1.0')],
      ['b', parseValue('9007199254740993')],
    ]);
    const { schema } = applyDefaults(compileSchema(parseValue(text)), saved);
    const expected =
      '{"properties":{"a":{"default":1.0,"maximum":1.5},"b":{"default":9007199254740993,"multipleOf":1.0}}}';
    assert.deepEqual(schema, parseValue(expected));
  });

  test('reports and omits a default that is invalid or has no property', () => {
    const schema = {
      properties: { port, name: false, kind: { enum: ['a'] }, x: { type: 'string', pattern: '^a+$' } },
      patternProperties: { '^x': { maxLength: 2 } },
      propertyNames: { maxLength: 4 },
    };
    const {
      schema: out,
      applied,
      leftOut,
    } = applyPlainDefaults(schema, { port: 0, name: 1, kind: 'b', x: 'aaa', other: 1 });
    assert.deepEqual(out, schema);
    assert.deepEqual(applied, []);
    assert.deepEqual(leftOut, [
      ...['port', 'name', 'kind', 'x'].map((name) => ({ name, reason: 'breaks_schema' })),
      { name: 'other', reason: 'no_property' },
    ]);
    assert.deepEqual(
      applyPlainDefaults({ ...schema, allOf: [{ properties: { port: { minimum: 90 } } }] }, { port: 80 })
        .applied,
      [],
    );
    const closed = { properties: { port }, allOf: [{ additionalProperties: false }] };
    assert.equal(applyPlainDefaults(closed, { port: 80 }).leftOut[0]?.reason, 'breaks_schema');
  });

  test('never puts the defaults of one branch into another', () => {
    const branch = (kind: string) => ({ properties: { kind: { const: kind }, port }, required: ['kind'] });
    for (const keyword of ['oneOf', 'anyOf']) {
      const schema = { [keyword]: [branch('a'), branch('b')] };
      const { schema: out, applied } = applyPlainDefaults(schema, { kind: 'b', port: 80 });
      const chosen = {
        ...branch('b'),
        properties: { kind: { const: 'b', default: 'b' }, port: { ...port, default: 80 } },
      };
      assert.deepEqual(out, { [keyword]: [branch('a'), chosen] });
      assert.deepEqual(applied, ['kind', 'port']);
      const conflicting = applyPlainDefaults(
        {
          [keyword]: [
            { properties: { x: {} }, additionalProperties: false },
            { properties: { y: {} }, additionalProperties: false },
          ],
        },
        { x: 1, y: 2 },
      );
      assert.deepEqual(conflicting.applied, []);
      assert.deepEqual(
        conflicting.leftOut.map(({ reason }) => reason),
        ['other_branch', 'other_branch'],
      );
    }
  });

  test('a property outside the branches gets its default there, and selects the branch', () => {
    const branch = (kind: string) => ({ properties: { kind: { const: kind }, port } });
    const schema = { properties: { kind: { type: 'string' } }, oneOf: [branch('a'), branch('b')] };
    const { schema: out } = applyPlainDefaults(schema, { kind: 'a', port: 80 });
    assert.deepEqual(out, {
      properties: { kind: { type: 'string', default: 'a' } },
      oneOf: [{ properties: { kind: { const: 'a' }, port: { ...port, default: 80 } } }, branch('b')],
    });
  });

  test('puts defaults in then or else only if that branch can apply, and leaves the condition alone', () => {
    const schema = {
      properties: { kind: { type: 'string' } },
      if: { properties: { kind: { const: 'a' } } },
      // biome-ignore lint/suspicious/noThenProperty: a keyword of JSON Schema
      then: { properties: { port } },
      else: { properties: { path: { type: 'string' }, port: { maximum: 9 } } },
    };
    const a = applyPlainDefaults(schema, { kind: 'a', port: 80 }).schema as Record<string, unknown>;
    assert.deepEqual(a.then, { properties: { port: { ...port, default: 80 } } });
    assert.deepEqual([a.if, a.else], [schema.if, schema.else]);
    const b = applyPlainDefaults(schema, { kind: 'b', port: 5, path: '/' });
    const out = b.schema as typeof schema;
    assert.deepEqual([out.if, out.then], [schema.if, schema.then]);
    assert.deepEqual(out.else.properties, {
      path: { type: 'string', default: '/' },
      port: { maximum: 9, default: 5 },
    });
    assert.deepEqual(applyPlainDefaults(schema, { kind: 'a', path: '/' }).leftOut, [
      { name: 'path', reason: 'other_branch' },
    ]);
  });

  test('puts a default next to a reference, where other users of its target do not see it', () => {
    const schema = { $ref: '#/$defs/node', $defs: { node } };
    const { schema: out, applied } = applyPlainDefaults(schema, { port: 80 });
    assert.deepEqual(applied, ['port']);
    assert.deepEqual(out, { ...schema, allOf: [{ properties: { port: { default: 80 } } }] });
    const old = { $schema: DRAFT_07, $ref: '#/definitions/a', definitions: { a: { properties: { port } } } };
    assert.deepEqual(applyPlainDefaults(old, { port: 80 }).schema, {
      $schema: DRAFT_07,
      definitions: old.definitions,
      allOf: [{ $ref: '#/definitions/a' }, { properties: { port: { default: 80 } } }],
    });
  });

  test('in a recursive schema, only the outermost instance gets the default', () => {
    const schema = {
      $id: 'urn:x',
      title: 't',
      properties: { port, child: { $ref: '#' }, first: { $ref: '#/properties/port' } },
    };
    const { schema: out } = applyPlainDefaults(schema, { port: 80, first: 7 });
    assert.deepEqual(out, {
      $id: 'urn:x',
      title: 't',
      allOf: [
        { properties: { port, child: { $ref: '#/allOf/0' }, first: { $ref: '#/allOf/0/properties/port' } } },
        { properties: { port: { default: 80 }, first: { default: 7 } } },
      ],
    });
    const shared = { properties: { port, other: { $ref: '#/properties/port' } } };
    assert.deepEqual(applyPlainDefaults(shared, { port: 80 }).schema, {
      ...shared,
      allOf: [{ properties: { port: { default: 80 } } }],
    });
  });

  test('a property that is a reference keeps it, and its target is unchanged', () => {
    const schema = { properties: { a: { $ref: '#/$defs/p' }, b: { $ref: '#/$defs/p' } }, $defs: { p: port } };
    const { schema: out } = applyPlainDefaults(schema, { a: 80 });
    const a = { $ref: '#/$defs/p', default: 80 };
    assert.deepEqual(out, { ...schema, properties: { ...schema.properties, a } });
    const old = { $schema: DRAFT_07, properties: schema.properties, $defs: { p: port } };
    const wrapped = { allOf: [{ $ref: '#/$defs/p' }], default: 80 };
    assert.deepEqual(applyPlainDefaults(old, { a: 80 }).schema, {
      ...old,
      properties: { ...old.properties, a: wrapped },
    });
  });

  test('copies referenced branches, and keeps the original for its other users', () => {
    const either = {
      $anchor: 'either',
      oneOf: [{ properties: { port } }, { properties: { path: { type: 'string' } } }],
    };
    const schema = { $ref: '#either', properties: { twin: { $ref: '#/$defs/either' } }, $defs: { either } };
    const { schema: out } = applyPlainDefaults(schema, { port: 80 });
    const [first, second] = either.oneOf;
    const copy = { oneOf: [{ properties: { port: { ...port, default: 80 } } }, second] };
    assert.ok(first);
    assert.deepEqual(out, { properties: schema.properties, $defs: { either }, allOf: [copy] });
  });
});

describe('a template schema', () => {
  test('must use draft 2020-12 or draft-07', () => {
    assert.equal(getRefusalMessage({ type: 'object' }), 'taken');
    assert.equal(getRefusalMessage(true), 'taken');
    assert.equal(getRefusalMessage({ $schema: 'https://json-schema.org/draft/2020-12/schema' }), 'taken');
    assert.equal(getRefusalMessage({ $schema: DRAFT_07, items: [{ type: 'string' }] }), 'taken');
    assert.match(getRefusalMessage({ items: [{ type: 'string' }] }), /\/items: must be object,boolean/u);
    assert.match(
      getRefusalMessage({ $schema: 'http://json-schema.org/draft-04/schema#' }),
      /\$schema: must name/u,
    );
    assert.match(
      getRefusalMessage({ type: 'int' }),
      /schema at \/type: must be one of "array", "boolean", "integer"/u,
    );
    assert.match(
      getRefusalMessage({ properties: { a: { minimum: 'x' } } }),
      /\/properties\/a\/minimum: must be number/u,
    );
    assert.match(
      getRefusalMessage({ properties: { a: 1 } }),
      /schema at \/properties\/a: must be an object/u,
    );
    assert.match(getRefusalMessage(5), /must be an object/u);
  });

  test('may refer only to schemas inside itself, and must not loop', () => {
    assert.match(getRefusalMessage({ $ref: 'http://127.0.0.1:1/x' }), /must begin with "#"/u);
    assert.match(getRefusalMessage({ $ref: '#/$defs/a' }), /does not point to a schema/u);
    assert.match(
      getRefusalMessage({ $ref: '#/enum/0', enum: [{ type: 'int' }] }),
      /does not point to a schema/u,
    );
    assert.match(getRefusalMessage({ $ref: '#/%zz' }), /percent-encoding/u);
    assert.match(getRefusalMessage({ $ref: '#' }), /refers back to itself/u);
    const loop = { anyOf: [{ $ref: '#/$defs/a' }], $defs: { a: { not: { allOf: [{ $ref: '#' }] } } } };
    assert.match(getRefusalMessage(loop), /refers back to itself/u);
    assert.equal(getRefusalMessage({ $ref: '#/$defs/node', $defs: { node } }), 'taken');
    for (const key of ['$dynamicRef', '$async'])
      assert.match(getRefusalMessage({ [key]: '#' }), /not supported/u);
    assert.match(getRefusalMessage({ properties: { a: { $id: 'urn:y' } } }), /only at the top/u);
    const withRefSibling = {
      $schema: DRAFT_07,
      $ref: '#/definitions/a',
      definitions: { a: true },
      type: 'string',
    };
    assert.match(getRefusalMessage(withRefSibling), /schema at \/type: draft-07 ignores/u);
  });

  test('must stay within the size limits and have valid patterns', () => {
    let deep: unknown = true;
    for (let i = 0; i < 40; i++) deep = { not: deep };
    assert.match(getRefusalMessage(deep), /more than 32 levels/u);
    const many = Object.fromEntries(Array.from({ length: 2001 }, (_, i) => [`p${i}`, true]));
    assert.match(getRefusalMessage({ properties: many }), /more than 2000 schemas/u);
    assert.match(getRefusalMessage({ description: 'x'.repeat(200_000) }), /more than 131072/u);
    assert.match(getRefusalMessage({ pattern: '(' }), /schema/u);
  });

  test("reports an instance's violations without quoting its values", () => {
    const { findViolations } = compileSchema(
      fromPlain({ properties: { port, s: { const: 1 } }, required: ['z'] }),
    );
    const violations = findViolations(fromPlain({ port: 0, s: 'hidden' }));
    assert.deepEqual(violations.map(({ path }) => path).sort(), ['', '/port', '/s']);
    assert.ok(!JSON.stringify(violations).includes('hidden'));
    assert.deepEqual(findViolations(fromPlain({ z: 1, constructor: 1 })), []);
    const strange = compileSchema(fromPlain({ required: ['constructor'] }));
    assert.equal(strange.findViolations(fromPlain({})).length, 1, 'what a prototype has is no property');
  });
});
