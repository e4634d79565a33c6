import assert from 'node:assert/strict';
import { createSecretKey } from 'node:crypto';
import { test } from 'node:test';
import { LIMITS } from '@colonnade/contracts';
import type { SaltBox, SaltBoxPillar } from '@colonnade/estate-store/salt-box';
import { encrypt, fixedKeys, sealValue } from '@colonnade/keyring';
import { fromPlain, toPlain, type Value } from '@colonnade/value';
import { checkSize, findObstacle, type Plan, planSaltBox } from './plan.ts';
import { pillarSchemaOf } from './template-schema.ts';

const key = createSecretKey(Buffer.alloc(32, 1));
const seal = (aad: string, value: Value) => fromPlain(sealValue(fixedKeys({ kid: 'k', key }), aad, value));

const collection = (id: string, parentId: string, ...minions: string[]) => {
  return { id, title: id.toUpperCase(), parentId, matches: { minions: new Set(minions) } };
};
const pillar = (pillarenv: string, name: string, more: Partial<SaltBoxPillar> = {}): SaltBoxPillar => ({
  id: name,
  tgtType: /^(\w+?)(?:_id)?:/u.exec(pillarenv)?.[1] ?? 'root',
  tgtId: 'f00',
  pillarenv,
  name,
  isSecret: false,
  value: 1n,
  createdMs: 1,
  modifiedMs: 1,
  ...more,
});
const task = (id: string, status: string, minions = ['1'], templateId = '') => {
  return { id, status, minions, templateId, hasEnded: status === 'finished' };
};
const estate = (more: Partial<SaltBox>): SaltBox => ({
  masters: [{ name: 'm', status: 'accepted' }],
  minions: ['1', '2'].map((id) => ({ id, master: 'm', name: `web-${id}` })),
  collections: [collection('root', '', '1', '2')],
  templates: [],
  tasks: [],
  pillars: [],
  ...more,
});

const records = ({ entries }: Plan, kind: string) =>
  entries.filter((one) => one.kind === kind).map(({ line }) => JSON.parse(line));
const verdicts = ({ findings }: Plan) => findings.map(({ id, verdict }) => `${id} ${verdict}`);

test('a minion joins the deepest collections whose whole branch matches, older branches first', () => {
  const collections = [
    ...[collection('child', 'a', '1', '2'), collection('root', '', '1', '2')],
    ...[collection('a', 'root', '1'), collection('b', 'root', '1')],
  ];
  const pillars = [
    ...['root', 'child', 'b'].map((id) => pillar(`collection:${id};user:ann`, 'port', { id })),
    ...['a', 'child'].map((id) => pillar(`collection:${id};user:ann`, 'inherited', { id })),
  ];
  const plan = planSaltBox(estate({ collections, pillars }));
  assert.equal(String(records(plan, 'collection').map(({ id }) => id)), 'root,a,child,b');
  assert.deepEqual(
    records(plan, 'minion').map((one) => one.collections),
    [['child', 'b'], ['root']],
  );
  assert.deepEqual(plan.warnings, [
    '"CHILD" and "B" share members and the pillar port: with the pillarenv auto, "B" wins',
  ]);
});

test('a skipped query leaves its branch without members', () => {
  const skipped = { ...collection('a', 'root'), matches: { skipped: 'why' } };
  const collections = [collection('root', '', '1'), skipped, collection('child', 'a', '1')];
  const plan = planSaltBox(estate({ collections }));
  assert.deepEqual(records(plan, 'minion')[0].collections, ['root']);
  assert.match(String(plan.warnings), /"A".*no members: why/u);
});

test('a later run keeps the members of a skipped branch, in their order', () => {
  const skipped = { ...collection('a', 'root'), matches: { skipped: 'why' } };
  const collections = [
    collection('root', '', '1'),
    skipped,
    collection('child', 'a'),
    collection('b', 'root', '1'),
  ];
  const parents = new Map([
    ['own', 'child'],
    ['elsewhere', 'root'],
  ]);
  const after = (...current: string[]) => {
    const fleet = { memberships: new Map([['m/web-1', current]]), parents };
    return records(planSaltBox(estate({ collections }), { fleet }), 'minion').map((one) => one.collections);
  };
  assert.deepEqual(after('child', 'b', 'a'), [['child', 'b', 'a'], []]);
  assert.deepEqual(after('elsewhere', 'root', 'own'), [['b', 'own'], []]);
});

test('a skipped collection does not keep a member that its parent excludes', () => {
  const skipped = { ...collection('a', 'prod'), matches: { skipped: 'why' } };
  const collections = [collection('root', '', '1'), collection('prod', 'root'), skipped];
  const fleet = { memberships: new Map([['m/web-1', ['a']]]), parents: new Map() };
  const [minion] = records(planSaltBox(estate({ collections }), { fleet }), 'minion');
  assert.deepEqual(minion?.collections, ['root']);
});

test('orphaned, circular and too deeply nested collections are misfits', () => {
  const chain = Array.from({ length: LIMITS.collectionDepth + 1 }, (_, i) =>
    collection(`c${i}`, i === 0 ? '' : `c${i - 1}`),
  );
  const collections = [...chain, collection('x', 'gone'), collection('y', 'z'), collection('z', 'y')];
  const plan = planSaltBox(estate({ collections }));
  assert.deepEqual(verdicts(plan), ['c32 misfit', 'x misfit', 'y misfit', 'z misfit']);
});

test('the main author owns the tree, unless it already has an owner', () => {
  const pillars = ['bob', 'ann', 'ann'].map((user, i) => pillar(`collection:root;user:${user}`, `p${i}`));
  const plan = planSaltBox(estate({ pillars }));
  assert.deepEqual([records(plan, 'collection')[0].owner, verdicts(plan)], ['ann', ['p0 misfit']]);
  assert.deepEqual(verdicts(planSaltBox(estate({ pillars }), { owner: 'bob' })), ['p1 misfit', 'p2 misfit']);
  assert.equal(records(planSaltBox(estate({})), 'collection')[0].owner, undefined);
});

test('skips older duplicates and the pillars of deleted minions and ended tasks without asking', () => {
  const pillars = [
    pillar('minion_id:web-1;master:m', 'a', { id: 'new', createdMs: 2, value: 2n }),
    pillar('minion_id:web-1;master:m', 'a', { id: 'old' }),
    ...[pillar('minion_id:gone;master:m', 'b'), pillar('task:over', 'c'), pillar('task:deleted', 'd')],
  ];
  const plan = planSaltBox(estate({ pillars, tasks: [task('over', 'finished')] }));
  assert.deepEqual(verdicts(plan), ['old unused', 'b unused', 'c unused', 'd unused']);
  assert.equal(records(plan, 'pillar')[0].value, 2);
  assert.equal(findObstacle(plan, false), undefined);
});

test('skipping anything else requires --leave-out', () => {
  const minions = Array.from({ length: 501 }, (_, i) => ({ id: `${i}`, master: 'm', name: `web-${i}` }));
  const misfits = [
    ...['_errors', 'colonnade', 'colonnade_merge'].map((name) => pillar('base', name)),
    pillar('base', 'rule/a', { value: { directives: [] } }),
    pillar('base', 'nested', { value: { a: { $enc: 1n } } }),
    pillar('base', 'twice', { value: seal('root:f00:base:twice', seal('elsewhere', 1n)) }),
    pillar('base', 'huge', { value: 'x'.repeat(LIMITS.importRecordBytes) }),
    pillar('base', 'date', { value: undefined }),
    pillar('base', 'mixed', { tgtType: 'minion' }),
    ...[
      'task:large',
      'task:empty',
      'collection:gone;user:ann',
      'collection:root',
      'task_tpl:gone;user:ann',
    ].map((env) => pillar(env, env)),
    pillar('minion_id:stray;master:rejected', 'stray'),
  ];
  const source = estate({
    minions: [...minions, { id: 's', master: 'rejected', name: 'stray' }],
    tasks: [task('large', 'running', [...minions.keys()].map(String)), task('empty', 'created', [])],
    pillars: [...misfits, pillar('base', 'fits')],
  });
  const plan = planSaltBox(source, { key });
  const expected = ['s unused', 'large misfit', 'empty unused', ...misfits.map(({ id }) => `${id} misfit`)];
  assert.deepEqual(verdicts(plan), expected);
  assert.match(findObstacle(plan, false) ?? '', /--leave-out/u);
  assert.equal(findObstacle(plan, true), undefined);
  assert.match(findObstacle(planSaltBox({ ...source, pillars: misfits }, { key }), true) ?? '', /no pillar/u);
});

test('a task whose template is missing or refused gets the placeholder template', () => {
  const templates = ['good', 'bad'].map((id) => ({ id, title: id, schema: {} }));
  const tasks = [task('a', 'created', ['1', '1', 'gone'], 'good'), task('b', 'wait_minions', ['2'], 'bad')];
  const refused = [{ kind: 'template', id: 'bad', name: 'bad', why: 'no' } as const];
  const plan = planSaltBox(estate({ templates, tasks: [...tasks, task('c', 'running')] }), { refused });
  assert.equal(String(records(plan, 'template').map(({ id }) => id)), 'good,salt-box');
  assert.deepEqual(
    records(plan, 'task').map(({ tpl_id, state, minions }) => `${tpl_id} ${state} ${minions.length}`),
    ['good created 1', 'salt-box running 1', 'salt-box running 1'],
  );
});

test('marked or encrypted values stay secret, and one that does not decrypt stops the adoption', () => {
  const pillars = [
    pillar('base', 'marked', { isSecret: true, value: 'a' }),
    pillar('base', 'unmarked', { value: seal('root:f00:base:unmarked', 'b') }),
    pillar('base', 'prefixed', { isSecret: true, value: seal('pillars:root:f00:base:prefixed', 'c') }),
    pillar('base', 'renamed', { isSecret: true, value: seal('root:f00:base:former', 'd') }),
  ];
  const plan = planSaltBox(estate({ pillars }), { key });
  assert.equal(String(records(plan, 'pillar').map((one) => one.is_secret && one.value)), 'a,b,c');
  assert.deepEqual(verdicts(plan), ['renamed unreadable']);
  assert.match(findObstacle(plan, true) ?? '', /1 secret does not decrypt/u);
});

test('a secret in the estate is replaced only by a newer secret', () => {
  const pillars = [
    pillar('base', 'older', { isSecret: true }),
    pillar('base', 'older plain'),
    pillar('base', 'newer', { isSecret: true, modifiedMs: 3 }),
    pillar('base', 'newer plain', { modifiedMs: 3 }),
  ];
  const secretTimes = new Map(pillars.map(({ name }) => [`base ${name}`, 2]));
  const plan = planSaltBox(estate({ pillars }), { secretTimes });
  assert.deepEqual(verdicts(plan), ['older kept', 'older plain kept', 'newer plain misfit']);
  assert.equal(String(records(plan, 'pillar').map(({ name }) => name)), 'newer');
});

test('a secret that decrypts to a non-JSON value is a misfit, not a key error', () => {
  const [aad, dek, nonce] = ['root:f00:base:nan', Buffer.alloc(32, 2), Buffer.alloc(12)];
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
  const plan = planSaltBox(estate({ pillars: [pillar('base', 'nan', { value: { $enc } })] }), { key });
  assert.deepEqual(verdicts(plan), ['nan misfit']);
});

test('refuses a plan that is too large for one import before sending anything', () => {
  const entry = { kind: 'pillar', id: '', name: '', line: '{}' } as const;
  checkSize(Array(LIMITS.importRecords).fill(entry));
  assert.throws(() => checkSize(Array(LIMITS.importRecords + 1).fill(entry)), /100001 records.*a copy/u);
  assert.throws(() => checkSize(Array(1025).fill({ ...entry, line: 'x'.repeat(2 ** 19) })), /a copy/u);
});

test('a template gets the pillar part of its schema, with the definitions that part uses', () => {
  const part = (whole: object) => toPlain(pillarSchemaOf(fromPlain(whole)));
  const ref = (name: string) => ({ $ref: `#/definitions/${name}` });
  const used = { 'a b': { items: ref('a%20b'), not: ref('c') }, c: { type: 'null' } };
  const pillar = { properties: { list: ref('a%20b') } };
  const definitions = { ...used, unused: {}, kwargs: { properties: { pillar: ref('pillar') } }, pillar };
  assert.deepEqual(part({ $schema: 'draft 4', properties: { kwargs: ref('kwargs') }, definitions }), {
    ...pillar,
    definitions: used,
  });
  assert.deepEqual(part({ properties: {} }), { type: 'object' });
  assert.deepEqual(part({ ...ref('a'), definitions: { a: ref('a') } }), { type: 'object' });
});
