import assert from 'node:assert/strict';
import { test } from 'node:test';
import { secretFields, zImportReport, zProblem } from '@colonnade/contracts';
import { z } from 'zod';
import { allRoutes } from '../src/routes/index.generated.ts';

/**
 * Free-form body fields that are recorded at the Request and RequestResponse levels. None of them is meant for secrets.
 * A new free-form field must be marked as secret, or listed here with a reason.
 */
const OPEN: Readonly<Record<string, string>> = {
  schema: "a template's schema is shown to everybody who may read",
  properties: 'what a minion tells of itself is shown to everybody who may read',
  rule: 'a rule over inventories',
  values: 'what a rule compares with',
  value: 'the same; of an explanation the merger masks what is a secret',
  before: 'of a diff, which leaves out what is a secret',
  after: 'of a diff, which leaves out what is a secret',
  parameters: 'what a hook run by hand is told: what was done',
  environment: 'the same with what the runner adds, which hides what its own environment gives',
};

type Found = { open: string[]; secret: string[] };

/** Collects the names of all free-form and secret fields in a schema. */
function look(schema: z.ZodType, name: string, found: Found, seen = new Set<z.ZodType>()): void {
  if (secretFields.get(schema) !== undefined) return void found.secret.push(name);
  if (seen.has(schema)) return;
  seen.add(schema);
  const on = (inner: unknown, as = name) => look(inner as z.ZodType, as, found, seen);
  if (schema instanceof z.ZodObject) {
    for (const [key, field] of Object.entries(schema.shape))
      look(field as z.ZodType, key, found, new Set(seen));
  } else if (schema instanceof z.ZodOptional || schema instanceof z.ZodNullable) on(schema.unwrap());
  else if (schema instanceof z.ZodArray) on(schema.element);
  else if (schema instanceof z.ZodUnion) for (const option of schema.options) on(option);
  else if (schema instanceof z.ZodCustom || schema instanceof z.ZodRecord) {
    if (!isCount(schema)) found.open.push(name);
  } else
    assert.ok(
      LEAVES.some((kind) => schema instanceof kind),
      `${name}: ${schema.constructor.name}`,
    );
}

/** Matches a record that maps names to numbers. */
function isCount(schema: z.ZodType): boolean {
  return schema instanceof z.ZodRecord && schema.valueType instanceof z.ZodPipe;
}

const LEAVES = [z.ZodString, z.ZodStringFormat, z.ZodBoolean, z.ZodEnum, z.ZodLiteral, z.ZodPipe, z.ZodNull];

test('every free-form body field is either marked as secret or listed as safe', () => {
  const open = new Set<string>();
  let secrets = 0;
  for (const { operation, audit } of allRoutes({} as never)) {
    const found: Found = { open: [], secret: [] };
    for (const schema of [audit.request, audit.response]) if (schema !== undefined) look(schema, '', found);
    for (const name of found.open) {
      assert.ok(Object.hasOwn(OPEN, name), `${operation.name}: who may put what into "${name}"?`);
      open.add(name);
    }
    secrets += found.secret.length;
  }
  assert.deepEqual([...open].toSorted(), Object.keys(OPEN).toSorted());
  assert.ok(secrets > 30, `${secrets}`);
});

test('the only free-form field in an error is third-party output, which is marked as secret', () => {
  const found: Found = { open: [], secret: [] };
  look(zProblem, '', found);
  assert.deepEqual(found, { open: [], secret: ['said'] });
});

test('the length of an imported secret is masked in the report', () => {
  const found: Found = { open: [], secret: [] };
  look(zImportReport, '', found);
  assert.ok(found.secret.includes('holds'));
});
