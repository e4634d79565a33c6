// No edit turns a secret into a plain value. Only `unseal` does.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { after, before, test } from 'node:test';
import { type ApiWorld, startApiWorld } from '@colonnade/test-support/pillar-api/harness';
import {
  type ApiUser,
  assertRefused,
  IF_MATCH_ANY,
  type JsonRow,
  sendAs,
  sendOk,
} from '@colonnade/test-support/pillar-api/review-requests';
import { inProcess } from './in-process.ts';

const SECRET = { '!secret': 'old' };
const REFUSAL = /is secret, and an edit can't make it plain.*!secret/u;

let world: ApiWorld;
let admin: ApiUser;
before(async () => {
  world = await startApiWorld({ start: inProcess });
  admin = { url: world.api.url, token: world.adminToken };
  await create({ name: 'other', value: 1 });
});
after(() => world[Symbol.asyncDispose]());

const create = (content: object) =>
  sendOk(admin, 'POST /pillars', { tgt_type: 'root', name: `p${randomUUID()}`, ...content });
const edit = ({ pid }: JsonRow, outline: unknown, query = '') =>
  sendAs(admin, `PUT /pillars/${pid}/outline${query}`, { outline }, IF_MATCH_ANY);

async function sendRecords(path: string, ...records: object[]): Promise<string> {
  const response = await fetch(new URL(path, admin.url), {
    method: 'POST',
    headers: { authorization: `Bearer ${admin.token}`, 'content-type': 'application/x-ndjson' },
    body: records.map((record) => JSON.stringify(record)).join('\n'),
  });
  return await response.text();
}

const EDITS: [string, object, unknown][] = [
  ['a lookup secret', { name: 'colonnade_secret/mail', outline: SECRET, hidden: true }, 'hunter2'],
  ['a whole secret', { value: 'old', is_secret: true }, 'hunter2'],
  ['a field', { outline: { a: SECRET } }, { a: 'hunter2' }],
  ['a field, as a mapping', { outline: { a: SECRET } }, { a: { b: 'hunter2' } }],
  ['a field, as bytes', { outline: { a: SECRET } }, { a: { '!binary': 'aHVudGVyMg==' } }],
  ['a field, as !text', { outline: { a: SECRET } }, { a: { '!text': 'hunter2' } }],
  ['a whole secret, as !text', { value: 'old', is_secret: true }, { '!text': `hunter2\${other}` }],
  [
    'a field, as a !secret-text without a path',
    { outline: { a: SECRET } },
    { a: { '!secret-text': 'hunter2' } },
  ],
  ['a field, next to a !ref', { outline: { a: SECRET } }, { a: { b: 'hunter2', c: { '!ref': 'other' } } }],
  ['a generated password', { outline: { a: { '!generate': { type: 'password' } } } }, { a: 'hunter2' }],
  [
    'a field of a list item that also moves',
    { outline: [{ name: 'ann', key: SECRET }, { name: 'bob' }] },
    [{ name: 'bob' }, { name: 'ann', key: 'hunter2' }],
  ],
];

for (const [title, content, outline] of EDITS)
  test(`a plain value cannot be written or proposed over ${title}`, async () => {
    const pillar = await create(content);
    for (const query of ['', '?propose=true']) {
      const response = await edit(pillar, outline, query);
      assertRefused(response, 409, REFUSAL);
      assert.doesNotMatch(JSON.stringify(response), /hunter2/u);
    }
    assert.equal((await sendOk(admin, `GET /pillars/${pillar.pid}`)).clock, pillar.clock);
  });

test('a secret can still be replaced, referred to, removed and unsealed', async () => {
  const pillar = await create({ outline: { a: SECRET, b: SECRET, c: SECRET, port: 1 } });
  const outline = { a: { '!secret': 'new' }, b: { '!ref': 'other' }, port: 2 };
  assert.equal((await edit(pillar, outline)).status, 200);
  const unsealed = await sendOk(admin, `POST /pillars/${pillar.pid}/unseal`, { field: 'a' }, IF_MATCH_ANY);
  assert.deepEqual(unsealed.outline, { ...outline, a: 'new' });
});

test('a secret can become references alone, or a value that still holds a secret', async () => {
  await create({ name: 'vault', outline: SECRET });
  for (const a of [
    { '!secret-ref': 'vault' },
    { '!secret-text': `postgres://app:\${vault}@db` },
    { '!text': `\${other}` },
    { b: [{ '!ref': 'other' }] },
    { user: 'app', password: { '!secret': 'new' } },
    { user: 'app', password: { '!secret-ref': 'vault' } },
  ])
    assert.equal(
      (await edit(await create({ outline: { a: SECRET } }), { a })).status,
      200,
      JSON.stringify(a),
    );
});

test('a secret default becomes plain only with an explicit is_secret, or if it is removed first', async () => {
  await sendOk(admin, 'POST /tasks/templates', { id: 'ship', name: 'ship', schema: true });
  await sendOk(admin, 'POST /collections', { id: 'fleet', name: 'fleet' });
  const save = (body: object) => sendAs(admin, 'PUT /tasks/template/ship/defaults', body);
  const plain = { name: 'key', value: 'hunter2' };
  const task = { tpl_id: 'ship', collections: ['fleet'], pillars: [plain] };
  const refusal = /default key is secret.*is_secret/u;
  for (const body of [{ pillars: [{ ...plain, is_secret: false }] }, { pillars: [plain], remove: ['key'] }]) {
    assert.equal((await save({ pillars: [{ name: 'key', value: 'old', is_secret: true }] })).status, 200);
    assertRefused(await save({ pillars: [plain] }), 409, refusal);
    assertRefused(await sendAs(admin, 'POST /tasks', { ...task, save_as_defaults: true }), 409, refusal);
    await sendOk(admin, 'POST /tasks', task);
    assert.equal((await save(body)).status, 200);
  }
  assert.equal((await save({ pillars: [plain] })).status, 200);
});

test('a list can lose an item with a secret, although a plain item takes its position', async () => {
  const bob = { name: 'bob', key: 'public' };
  assert.equal(
    (await edit(await create({ outline: [{ name: 'ann', key: SECRET }, bob] }), [bob])).status,
    200,
  );
});

test('a version from before a field became secret can be restored', async () => {
  const pillar = await create({ value: { a: 'none' } });
  assert.equal((await edit(pillar, { a: SECRET })).status, 200);
  await sendOk(admin, `POST /pillars/${pillar.pid}/restore`, { tick: pillar.clock }, IF_MATCH_ANY);
});

test('an import makes a secret field plain only with an explicit is_secret', async () => {
  const { pid, name } = await create({ outline: { a: SECRET } });
  const record = { kind: 'pillar', tgt_type: 'root', name, value: { a: 'hunter2' } };
  assert.match(await sendRecords('/import?replace_secrets=true', record), REFUSAL);
  await sendRecords('/import?replace_secrets=true', { ...record, is_secret: false });
  assert.deepEqual((await sendOk(admin, `GET /pillars/${pid}`)).value, { a: 'hunter2' });
});

test('files can still replace a secret field, since their values are in git', async () => {
  await sendOk(admin, 'POST /collections', { id: 'git', name: 'git' });
  const scope = { kind: 'collection', id: 'git' };
  await create({ tgt_type: 'collection', collection_id: 'git', name: 'db', outline: { a: SECRET } });
  const { clock } = await sendOk(admin, 'POST /repositories', { id: 'git', owns: [scope] });
  const plan = (form: object) =>
    sendRecords(
      '/estate-files/plan',
      { kind: 'head', records: 2, seen: clock, repository: 'git' },
      { ...scope, name: 'git' },
      { kind: 'pillar', scope, name: 'db', form, hidden: false },
    );
  assert.deepEqual(JSON.parse(await plan({ a: false })).problems, []);
});
