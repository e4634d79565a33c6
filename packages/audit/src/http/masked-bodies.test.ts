import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import {
  secretField,
  zExplainResponse,
  zManualRunResult,
  zMasterCreated,
  zPillarCreate,
  zPillarPage,
  zPillarSearch,
  zPillarUnsealed,
  zPillarUpdate,
  zPillarVersions,
  zProblemDocument,
  zRevealedSecret,
  zTaskCreate,
  zTemplateDefaultsPut,
  zTokenCreated,
  zValue,
} from '@colonnade/contracts';
import { arbitraryValue } from '@colonnade/test-support/arbitrary-value';
import { fc } from '@colonnade/test-support/property';
import { fromPlain, stringifyCanonical, toPlain, type Value } from '@colonnade/value';
import { z } from 'zod';
import { maskBody } from './masked-bodies.ts';

const maskPlainBody = (schema: z.ZodType, body: object, accepted = true) => {
  const masked = maskBody(schema, fromPlain(body), accepted);
  return masked === undefined ? undefined : toPlain(masked);
};
const MASK = '*******';

describe('masking secrets in API bodies', () => {
  const create = { tgt_type: 'root', name: 'password', value: 'x' };

  test('masks a pillar that is marked secret, and ignores its name', () => {
    assert.deepEqual(maskPlainBody(zPillarCreate, { ...create, is_secret: true }), {
      ...create,
      is_secret: true,
      value: MASK,
    });
    assert.deepEqual(maskPlainBody(zPillarCreate, create), create);
    const lookup = { ...create, name: 'colonnade_secret/db' };
    assert.deepEqual(maskPlainBody(zPillarCreate, lookup), { ...lookup, value: MASK });
  });

  test('masks a refused update, which may have been meant for a secret', () => {
    assert.deepEqual(maskPlainBody(zPillarUpdate, { value: 1 }), { value: 1 });
    assert.deepEqual(maskPlainBody(zPillarUpdate, { value: 1 }, false), { value: MASK });
  });

  test('masks other refused writes, which may have been meant for an existing secret', () => {
    assert.deepEqual(maskPlainBody(zPillarCreate, create, false), { ...create, value: MASK });
    const pillars = [{ name: 'n', value: 'x' }];
    const masked = [{ name: 'n', value: MASK }];
    assert.deepEqual(maskPlainBody(zTemplateDefaultsPut, { pillars }), { pillars });
    assert.deepEqual(maskPlainBody(zTemplateDefaultsPut, { pillars }, false), { pillars: masked });
    assert.deepEqual(maskPlainBody(zTaskCreate, { tpl_id: 't', pillars }, false), {
      tpl_id: 't',
      pillars: masked,
    });
  });

  test('masks a secret that is being made plain, because the record lasts as long as the log', () => {
    const time = '2024-01-01T00:00:00.000Z';
    const view = {
      pid: 'p',
      tgt_type: 'root',
      tgt_id: 'root',
      pillarenv: 'base',
      name: 'n',
      value: 'was secret',
      is_secret: false,
      created_by: 'a',
      updated_by: 'a',
      created_at: time,
      updated_at: time,
      clock: 1,
      etag: 'e',
    };
    assert.deepEqual(maskPlainBody(zPillarUnsealed, view), { ...view, value: MASK });
  });

  test('masks values that are shown only once: reveals, tokens and passwords', () => {
    assert.deepEqual(maskPlainBody(zRevealedSecret, { pid: 'p', name: 'n', value: { a: 1 }, clock: 1 }), {
      pid: 'p',
      name: 'n',
      value: MASK,
      clock: 1,
    });
    const time = '2024-01-01T00:00:00.000Z';
    const token = {
      id: 'i',
      sub: 's',
      roles: ['admin'],
      scoped_roles: [],
      created_at: time,
      expires_at: null,
      last_used_at: null,
      token: 'col_i_SECRET',
    };
    assert.deepEqual(maskPlainBody(zTokenCreated, token), { ...token, token: MASK });
    const master = {
      id: 'm',
      envs: [],
      on_unknown_minion: 'refuse',
      token_ids: ['j'],
      clock: 1,
      etag: 'e',
      token: { jti: 'j', token: 'SECRET', expires_at: time },
      bridge: { redis_user: 'u', redis_password: 'SECRET', redis_acl_rules: ['#SECRET'] },
    };
    assert.deepEqual(maskPlainBody(zMasterCreated, master), {
      ...master,
      token: { ...master.token, token: MASK },
      bridge: { redis_user: 'u', redis_password: MASK, redis_acl_rules: MASK },
    });
  });

  test('masks each row of a list or history according to its own flag', () => {
    const buildRow = (is_secret: boolean) => ({
      op: 'create',
      tgt_type: 'root',
      tgt_id: 'root',
      pillarenv: 'base',
      name: 'n',
      value: 'v',
      is_secret,
      purged: false,
      by: 'b',
      at: '2024-01-01T00:00:00.000Z',
      clock: 1,
    });
    const versions = { items: [buildRow(true), buildRow(false)], next_cursor: null };
    const masked = maskPlainBody(zPillarVersions, versions);
    assert.deepEqual(
      (masked as typeof versions).items.map(({ value }) => value),
      [MASK, 'v'],
    );
    assert.deepEqual(maskPlainBody(zPillarPage, { items: [], next_cursor: null }), {
      items: [],
      next_cursor: null,
    });
  });

  test('omits a body that does not match its schema', () => {
    for (const body of [{ ...create, is_secret: 'true' }, { ...create, more: 1 }, [create], null as never]) {
      assert.equal(maskPlainBody(zPillarCreate, body), undefined);
    }
  });
});

test('masks secrets under arbitrary keys, behind defaults and in unknown schema types', () => {
  const zSecret = z.strictObject({ token: secretField(z.string()), note: z.string() });
  const original = { token: 'hunter2', note: 'n' };
  const masked = { token: MASK, note: 'n' };
  assert.deepEqual(maskPlainBody(z.record(z.string(), zSecret), { free: original }), { free: masked });
  assert.deepEqual(maskPlainBody(zSecret.default(original).nullable(), original), masked);
  const zToken = secretField(z.string());
  const wrapped = [z.lazy(() => zToken), zToken.readonly(), zToken.catch(''), zToken.prefault('x')];
  for (const token of [...wrapped, zToken.transform((text) => text), z.preprocess((text) => text, zToken)]) {
    assert.deepEqual(maskPlainBody(z.strictObject({ token }), { token: 'hunter2' }), { token: MASK });
  }
  assert.deepEqual(maskPlainBody(z.object({ known: z.string() }), { known: 'k', other: 'hunter2' }), {
    known: 'k',
    other: MASK,
  });
  const zUnknown = z.strictObject({ pair: z.tuple([zSecret]), both: z.intersection(zSecret, zSecret) });
  assert.deepEqual(maskPlainBody(zUnknown, { pair: [original], both: original }), { pair: MASK, both: MASK });
});

test('masks hook output, search terms and previewed values', () => {
  const result = { hook: 'h', status: 'ok', reason: 'exit code 0', duration_ms: 1, message: 'hunter2' };
  const hookRun = {
    event: 'e',
    run: 'r',
    status: 'ok',
    environment: { A: 'b' },
    folder: '/f',
    not_run: [],
  };
  assert.deepEqual(maskPlainBody(zManualRunResult, { ...hookRun, results: [result] }), {
    ...hookRun,
    results: [{ ...result, message: MASK }],
  });
  const problem = { type: 't', title: 't', status: 409, detail: 'd', code: 'conflict', instance: 'i' };
  assert.deepEqual(maskPlainBody(zProblemDocument, { ...problem, said: 'hunter2' }, false), {
    ...problem,
    said: MASK,
  });
  assert.deepEqual(maskPlainBody(zPillarSearch, { value: 'hunter2', created_by: 'ann' }), {
    value: MASK,
    created_by: 'ann',
  });
  assert.deepEqual(maskPlainBody(zPillarSearch, { name: 'hunter2' }), { name: MASK });
  assert.deepEqual(maskPlainBody(zPillarSearch, { name_prefix: 'hunter2' }), { name_prefix: MASK });
  const buildKey = (change: object) => ({
    name: 'n',
    is_secret: false,
    value: 'v',
    overrode: [],
    winner: { pid: null, tgt_type: 'root', tgt_id: 'root', pillarenv: 'base', ...change },
  });
  const explanation = { clock: 1, master: 'm', minion_id: 'i', pillarenv: 'base', scopes: ['base'] };
  const keys = [buildKey({}), buildKey({ change: 0 })];
  assert.deepEqual(maskPlainBody(zExplainResponse, { ...explanation, keys }), {
    ...explanation,
    keys: [keys[0], { ...keys[1], value: MASK }],
  });
});

test('never leaks a value marked secret, wherever it appears', async () => {
  const zInner = z.strictObject({ open: zValue, closed: secretField(zValue) });
  const zOuter = z.strictObject({
    list: z.array(zInner.nullable()),
    one: zInner.optional(),
    either: z.union([zInner, z.strictObject({ other: secretField(zValue) })]),
  });
  const inner = fc.record({ open: arbitraryValue(), closed: arbitraryValue() });
  const outer = fc.record({
    list: fc.array(fc.option(inner), { maxLength: 3 }),
    one: inner,
    either: fc.oneof(inner, fc.record({ other: arbitraryValue() })),
  });
  await fc.assert(
    fc.property(outer, (body) => {
      const marked = markSecrets(body as unknown as Value);
      const masked = maskBody(zOuter, marked, true);
      assert.ok(masked !== undefined);
      const text = stringifyCanonical(masked);
      assert.doesNotMatch(text, /top-secret/u);
      // Nothing else is removed.
      assert.equal(text.split('"open":').length, stringifyCanonical(marked).split('"open":').length);
    }),
    { numRuns: 200 },
  );
});

/** Puts a sentinel string into every secret field. */
function markSecrets(node: Value): Value {
  if (Array.isArray(node)) return node.map(markSecrets);
  if (typeof node !== 'object' || node === null) return node;
  const entries = Object.entries(node).map(([key, value]) => {
    if (key === 'closed' || key === 'other') return [key, ['top-secret', value]] as const;
    return [key, key === 'open' ? value : markSecrets(value)] as const;
  });
  return Object.assign(Object.create(null), Object.fromEntries(entries));
}
