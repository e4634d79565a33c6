import assert from 'node:assert/strict';
import { test } from 'node:test';
import { secretFieldRegistry, zImportReport, zProblemDocument } from '@colonnade/contracts';
import { z } from 'zod';
import { allRoutes } from '../src/routes/index.generated.ts';

/**
 * Free-form body fields that are recorded at the Request and RequestResponse levels. None of them is meant for secrets.
 * A new free-form field must be marked as secret, or listed here with a reason.
 */
const FREE_FORM_FIELDS: Readonly<Record<string, string>> = {
  schema: "a template's schema is shown to everybody who may read",
  properties: 'what a minion tells of itself is shown to everybody who may read',
  rule: 'a rule over inventories',
  values: 'what a rule compares with',
  value: 'the same; of an explanation the merger masks what is a secret',
  before: 'of a diff, which leaves out what is a secret',
  after: 'of a diff, which leaves out what is a secret',
  approver_groups: 'group names, by protection, which an admin sets',
  teams: "the settings of the caller's own teams",
  parameters: 'what a hook run by hand is told: what was done',
  environment: 'the same with what the runner adds, which hides what its own environment gives',
};

type FieldNames = { open: string[]; secret: string[] };

/** Collects the names of all free-form and secret fields in a schema. */
function collectFields(
  schema: z.ZodType,
  name: string,
  fields: FieldNames,
  seen = new Set<z.ZodType>(),
): void {
  if (secretFieldRegistry.get(schema) !== undefined) return void fields.secret.push(name);
  if (seen.has(schema)) return;
  seen.add(schema);
  const visit = (inner: unknown, fieldName = name) =>
    collectFields(inner as z.ZodType, fieldName, fields, seen);
  if (schema instanceof z.ZodObject) {
    for (const [key, field] of Object.entries(schema.shape))
      collectFields(field as z.ZodType, key, fields, new Set(seen));
  } else if (schema instanceof z.ZodOptional || schema instanceof z.ZodNullable) visit(schema.unwrap());
  else if (schema instanceof z.ZodArray) visit(schema.element);
  else if (schema instanceof z.ZodUnion) for (const option of schema.options) visit(option);
  else if (schema instanceof z.ZodCustom || schema instanceof z.ZodRecord) {
    if (!isCount(schema)) fields.open.push(name);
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
  const freeFormFields = new Set<string>();
  let secrets = 0;
  for (const { operation, audit } of allRoutes({} as never)) {
    const fields: FieldNames = { open: [], secret: [] };
    for (const schema of [audit.request, audit.response])
      if (schema !== undefined) collectFields(schema, '', fields);
    for (const name of fields.open) {
      assert.ok(Object.hasOwn(FREE_FORM_FIELDS, name), `${operation.name}: who may put what into "${name}"?`);
      freeFormFields.add(name);
    }
    secrets += fields.secret.length;
  }
  assert.deepEqual([...freeFormFields].toSorted(), Object.keys(FREE_FORM_FIELDS).toSorted());
  assert.ok(secrets > 30, `${secrets}`);
});

test('the only free-form field in an error is third-party output, which is marked as secret', () => {
  const fields: FieldNames = { open: [], secret: [] };
  collectFields(zProblemDocument, '', fields);
  assert.deepEqual(fields, { open: [], secret: ['said'] });
});

test('the length of an imported secret is masked in the report', () => {
  const fields: FieldNames = { open: [], secret: [] };
  collectFields(zImportReport, '', fields);
  assert.ok(fields.secret.includes('holds'));
});

test('the unsaved text that the editor previews is masked as a whole', () => {
  const route = allRoutes({} as never).find(({ operation }) => operation.name === 'POST /pillars/preview');
  const fields: FieldNames = { open: [], secret: [] };
  collectFields(route?.audit.request ?? assert.fail(), '', fields);
  assert.deepEqual(fields, { open: [], secret: ['changes'] });
});
