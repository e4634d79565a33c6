import assert from 'node:assert/strict';
import { createSecretKey } from 'node:crypto';
import { test } from 'node:test';
import { LIMITS } from '@colonnade/contracts';
import type { SaltBoxData, SaltBoxPillar } from '@colonnade/estate-store/salt-box';
import { createFixedKeys, encrypt, sealValue } from '@colonnade/keyring';
import { fromPlain, toPlain, type Value } from '@colonnade/value';
import {
  assertWithinImportLimits,
  findAdoptionObstacle,
  planSaltBoxAdoption,
  type SaltBoxAdoptionPlan,
} from './plan.ts';
import { extractPillarSchema } from './template-schema.ts';

const key = createSecretKey(Buffer.alloc(32, 1));
const seal = (aad: string, value: Value) =>
  fromPlain(sealValue(createFixedKeys({ kid: 'k', key }), aad, value));

const buildCollection = (id: string, parentId: string, ...minions: string[]) => {
  return { id, title: id.toUpperCase(), parentId, matches: { minions: new Set(minions) } };
};
const buildPillar = (
  pillarenv: string,
  name: string,
  overrides: Partial<SaltBoxPillar> = {},
): SaltBoxPillar => ({
  id: name,
  tgtType: /^(\w+?)(?:_id)?:/u.exec(pillarenv)?.[1] ?? 'root',
  tgtId: 'f00',
  pillarenv,
  name,
  isSecret: false,
  value: 1n,
  createdMs: 1,
  modifiedMs: 1,
  ...overrides,
});
const buildTask = (id: string, status: string, minions = ['1'], templateId = '') => {
  return { id, status, minions, templateId, hasEnded: status === 'finished' };
};
const buildSaltBox = (overrides: Partial<SaltBoxData>): SaltBoxData => ({
  masters: [{ name: 'm', status: 'accepted' }],
  minions: ['1', '2'].map((id) => ({ id, master: 'm', name: `web-${id}` })),
  collections: [buildCollection('root', '', '1', '2')],
  templates: [],
  tasks: [],
  pillars: [],
  ...overrides,
});

const listRecords = ({ entries }: SaltBoxAdoptionPlan, kind: string) =>
  entries.filter((entry) => entry.kind === kind).map(({ line }) => JSON.parse(line));
const listVerdicts = ({ findings }: SaltBoxAdoptionPlan) =>
  findings.map(({ id, verdict }) => `${id} ${verdict}`);

test('a minion joins the deepest collections whose whole branch matches, older branches first', () => {
  const collections = [
    buildCollection('child', 'a', '1', '2'),
    buildCollection('root', '', '1', '2'),
    buildCollection('a', 'root', '1'),
    buildCollection('b', 'root', '1'),
  ];
  const pillars = [
    ...['root', 'child', 'b'].map((id) => buildPillar(`collection:${id};user:ann`, 'port', { id })),
    ...['a', 'child'].map((id) => buildPillar(`collection:${id};user:ann`, 'inherited', { id })),
  ];
  const plan = planSaltBoxAdoption(buildSaltBox({ collections, pillars }));
  assert.equal(String(listRecords(plan, 'collection').map(({ id }) => id)), 'root,a,child,b');
  assert.deepEqual(
    listRecords(plan, 'minion').map((minion) => minion.collections),
    [['child', 'b'], ['root']],
  );
  assert.deepEqual(plan.warnings, [
    '"CHILD" and "B" share members and the pillar port: with the pillarenv auto, "B" wins',
  ]);
});

test('a skipped query leaves its branch without members', () => {
  const skipped = { ...buildCollection('a', 'root'), matches: { skipped: 'why' } };
  const collections = [buildCollection('root', '', '1'), skipped, buildCollection('child', 'a', '1')];
  const plan = planSaltBoxAdoption(buildSaltBox({ collections }));
  assert.deepEqual(listRecords(plan, 'minion')[0].collections, ['root']);
  assert.match(String(plan.warnings), /"A".*no members: why/u);
});

test('a later run keeps the members of a skipped branch, in their order', () => {
  const skipped = { ...buildCollection('a', 'root'), matches: { skipped: 'why' } };
  const collections = [
    buildCollection('root', '', '1'),
    skipped,
    buildCollection('child', 'a'),
    buildCollection('b', 'root', '1'),
  ];
  const parents = new Map([
    ['own', 'child'],
    ['elsewhere', 'root'],
  ]);
  const planMemberships = (...current: string[]) => {
    const fleet = { memberships: new Map([['m/web-1', current]]), parents };
    return listRecords(planSaltBoxAdoption(buildSaltBox({ collections }), { fleet }), 'minion').map(
      (minion) => minion.collections,
    );
  };
  assert.deepEqual(planMemberships('child', 'b', 'a'), [['child', 'b', 'a'], []]);
  assert.deepEqual(planMemberships('elsewhere', 'root', 'own'), [['b', 'own'], []]);
});

test('a skipped collection does not keep a member that its parent excludes', () => {
  const skipped = { ...buildCollection('a', 'prod'), matches: { skipped: 'why' } };
  const collections = [buildCollection('root', '', '1'), buildCollection('prod', 'root'), skipped];
  const fleet = { memberships: new Map([['m/web-1', ['a']]]), parents: new Map() };
  const [minion] = listRecords(planSaltBoxAdoption(buildSaltBox({ collections }), { fleet }), 'minion');
  assert.deepEqual(minion?.collections, ['root']);
});

test('orphaned, circular and too deeply nested collections are misfits', () => {
  const chain = Array.from({ length: LIMITS.collectionDepth + 1 }, (_, i) =>
    buildCollection(`c${i}`, i === 0 ? '' : `c${i - 1}`),
  );
  const collections = [
    ...chain,
    buildCollection('x', 'gone'),
    buildCollection('y', 'z'),
    buildCollection('z', 'y'),
  ];
  const plan = planSaltBoxAdoption(buildSaltBox({ collections }));
  assert.deepEqual(listVerdicts(plan), ['c32 misfit', 'x misfit', 'y misfit', 'z misfit']);
});

test('the main author owns the tree, unless it already has an owner', () => {
  const pillars = ['bob', 'ann', 'ann'].map((user, i) =>
    buildPillar(`collection:root;user:${user}`, `p${i}`),
  );
  const plan = planSaltBoxAdoption(buildSaltBox({ pillars }));
  assert.deepEqual([listRecords(plan, 'collection')[0].owner, listVerdicts(plan)], ['ann', ['p0 misfit']]);
  assert.deepEqual(listVerdicts(planSaltBoxAdoption(buildSaltBox({ pillars }), { owner: 'bob' })), [
    'p1 misfit',
    'p2 misfit',
  ]);
  assert.equal(listRecords(planSaltBoxAdoption(buildSaltBox({})), 'collection')[0].owner, undefined);
});

test('skips older duplicates and the pillars of deleted minions and ended tasks without asking', () => {
  const pillars = [
    buildPillar('minion_id:web-1;master:m', 'a', { id: 'new', createdMs: 2, value: 2n }),
    buildPillar('minion_id:web-1;master:m', 'a', { id: 'old' }),
    buildPillar('minion_id:gone;master:m', 'b'),
    buildPillar('task:over', 'c'),
    buildPillar('task:deleted', 'd'),
  ];
  const plan = planSaltBoxAdoption(buildSaltBox({ pillars, tasks: [buildTask('over', 'finished')] }));
  assert.deepEqual(listVerdicts(plan), ['old unused', 'b unused', 'c unused', 'd unused']);
  assert.equal(listRecords(plan, 'pillar')[0].value, 2);
  assert.equal(findAdoptionObstacle(plan, false), undefined);
});

test('skipping anything else requires --leave-out', () => {
  const minions = Array.from({ length: 501 }, (_, i) => ({ id: `${i}`, master: 'm', name: `web-${i}` }));
  const invalidPillars = [
    ...['_errors', 'colonnade', 'colonnade_merge'].map((name) => buildPillar('base', name)),
    buildPillar('base', 'rule/a', { value: { directives: [] } }),
    buildPillar('base', 'nested', { value: { a: { $enc: 1n } } }),
    buildPillar('base', 'twice', { value: seal('root:f00:base:twice', seal('elsewhere', 1n)) }),
    buildPillar('base', 'huge', { value: 'x'.repeat(LIMITS.importRecordBytes) }),
    buildPillar('base', 'date', { value: undefined }),
    buildPillar('base', 'mixed', { tgtType: 'minion' }),
    ...[
      'task:large',
      'task:empty',
      'collection:gone;user:ann',
      'collection:root',
      'task_tpl:gone;user:ann',
    ].map((env) => buildPillar(env, env)),
    buildPillar('minion_id:stray;master:rejected', 'stray'),
  ];
  const source = buildSaltBox({
    minions: [...minions, { id: 's', master: 'rejected', name: 'stray' }],
    tasks: [
      buildTask('large', 'running', [...minions.keys()].map(String)),
      buildTask('empty', 'created', []),
    ],
    pillars: [...invalidPillars, buildPillar('base', 'fits')],
  });
  const plan = planSaltBoxAdoption(source, { key });
  const expected = [
    's unused',
    'large misfit',
    'empty unused',
    ...invalidPillars.map(({ id }) => `${id} misfit`),
  ];
  assert.deepEqual(listVerdicts(plan), expected);
  assert.match(findAdoptionObstacle(plan, false) ?? '', /--leave-out/u);
  assert.equal(findAdoptionObstacle(plan, true), undefined);
  assert.match(
    findAdoptionObstacle(planSaltBoxAdoption({ ...source, pillars: invalidPillars }, { key }), true) ?? '',
    /no pillar/u,
  );
});

test('a task whose template is missing or refused gets the placeholder template', () => {
  const templates = ['good', 'bad'].map((id) => ({ id, title: id, schema: {} }));
  const tasks = [
    buildTask('a', 'created', ['1', '1', 'gone'], 'good'),
    buildTask('b', 'wait_minions', ['2'], 'bad'),
  ];
  const refused = [{ kind: 'template', id: 'bad', name: 'bad', why: 'no' } as const];
  const plan = planSaltBoxAdoption(
    buildSaltBox({ templates, tasks: [...tasks, buildTask('c', 'running')] }),
    {
      refused,
    },
  );
  assert.equal(String(listRecords(plan, 'template').map(({ id }) => id)), 'good,salt-box');
  assert.deepEqual(
    listRecords(plan, 'task').map(({ tpl_id, state, minions }) => `${tpl_id} ${state} ${minions.length}`),
    ['good created 1', 'salt-box running 1', 'salt-box running 1'],
  );
});

test('marked or encrypted values stay secret, and one that does not decrypt stops the adoption', () => {
  const pillars = [
    buildPillar('base', 'marked', { isSecret: true, value: 'a' }),
    buildPillar('base', 'unmarked', { value: seal('root:f00:base:unmarked', 'b') }),
    buildPillar('base', 'prefixed', { isSecret: true, value: seal('pillars:root:f00:base:prefixed', 'c') }),
    buildPillar('base', 'renamed', { isSecret: true, value: seal('root:f00:base:former', 'd') }),
  ];
  const plan = planSaltBoxAdoption(buildSaltBox({ pillars }), { key });
  assert.equal(
    String(listRecords(plan, 'pillar').map((record) => record.is_secret && record.value)),
    'a,b,c',
  );
  assert.deepEqual(listVerdicts(plan), ['renamed unreadable']);
  assert.match(findAdoptionObstacle(plan, true) ?? '', /1 secret does not decrypt/u);
});

test('a secret in the estate is replaced only by a newer secret', () => {
  const pillars = [
    buildPillar('base', 'older', { isSecret: true }),
    buildPillar('base', 'older plain'),
    buildPillar('base', 'newer', { isSecret: true, modifiedMs: 3 }),
    buildPillar('base', 'newer plain', { modifiedMs: 3 }),
  ];
  const secretTimes = new Map(pillars.map(({ name }) => [`base ${name}`, 2]));
  const plan = planSaltBoxAdoption(buildSaltBox({ pillars }), { secretTimes });
  assert.deepEqual(listVerdicts(plan), ['older kept', 'older plain kept', 'newer plain misfit']);
  assert.equal(String(listRecords(plan, 'pillar').map(({ name }) => name)), 'newer');
});

test('a secret that decrypts to a non-JSON value is a misfit, not a key error', () => {
  const aad = 'root:f00:base:nan';
  const dek = Buffer.alloc(32, 2);
  const nonce = Buffer.alloc(12);
  const $enc = {
    v: 1n,
    alg: 'A256GCM',
    dek_wrap_alg: 'A256GCM',
    kid: 'k',
    nonce_b64: nonce.toString('base64'),
    dek_wrap_nonce_b64: nonce.toString('base64'),
    ct_b64: encrypt(dek, nonce, aad, Buffer.from('NaN')),
    dek_wrapped_b64: encrypt(key, nonce, `pillars-dek:k:${aad}`, dek),
  };
  const plan = planSaltBoxAdoption(
    buildSaltBox({ pillars: [buildPillar('base', 'nan', { value: { $enc } })] }),
    {
      key,
    },
  );
  assert.deepEqual(listVerdicts(plan), ['nan misfit']);
});

test('refuses a plan that is too large for one import before sending anything', () => {
  const entry = { kind: 'pillar', id: '', name: '', line: '{}' } as const;
  assertWithinImportLimits(Array(LIMITS.importRecords).fill(entry));
  assert.throws(
    () => assertWithinImportLimits(Array(LIMITS.importRecords + 1).fill(entry)),
    /100001 records.*a copy/u,
  );
  assert.throws(
    () => assertWithinImportLimits(Array(1025).fill({ ...entry, line: 'x'.repeat(2 ** 19) })),
    /a copy/u,
  );
});

test('a template gets the pillar part of its schema, with the definitions that part uses', () => {
  const extractSchema = (schema: object) => toPlain(extractPillarSchema(fromPlain(schema)));
  const ref = (name: string) => ({ $ref: `#/definitions/${name}` });
  const used = { 'a b': { items: ref('a%20b'), not: ref('c') }, c: { type: 'null' } };
  const pillar = { properties: { list: ref('a%20b') } };
  const definitions = { ...used, unused: {}, kwargs: { properties: { pillar: ref('pillar') } }, pillar };
  assert.deepEqual(
    extractSchema({ $schema: 'draft 4', properties: { kwargs: ref('kwargs') }, definitions }),
    {
      ...pillar,
      definitions: used,
    },
  );
  assert.deepEqual(extractSchema({ properties: {} }), { type: 'object' });
  assert.deepEqual(extractSchema({ ...ref('a'), definitions: { a: ref('a') } }), { type: 'object' });
});
