// A secret is never stored readable by accident: not by an edit, not unmarked, and not under `colonnade_secret/`.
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
import { unhideInStore } from '@colonnade/test-support/pillar-api/unhide';
import { inProcess } from './in-process.ts';

const SECRET = { '!secret': 'old' };
const GUESS = { 'colonnade-guess-secrets': 'true' };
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

const sendRecords = (path: string, ...records: object[]) => sendRecordsWith({}, path, records);

async function sendRecordsWith(headers: object, path: string, records: object[]): Promise<string> {
  const response = await fetch(new URL(path, admin.url), {
    method: 'POST',
    headers: { authorization: `Bearer ${admin.token}`, 'content-type': 'application/x-ndjson', ...headers },
    body: records.map((record) => JSON.stringify(record)).join('\n'),
  });
  return await response.text();
}

const EDITS: [string, object, unknown][] = [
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

test('a secret default becomes plain only if it is removed first', async () => {
  await sendOk(admin, 'POST /tasks/templates', { id: 'ship', name: 'ship', schema: true });
  await sendOk(admin, 'POST /collections', { id: 'fleet', name: 'fleet' });
  const save = (body: object) => sendAs(admin, 'PUT /tasks/template/ship/defaults', body);
  const plain = { name: 'key', value: 'hunter2' };
  const task = { tpl_id: 'ship', collections: ['fleet'], pillars: [plain] };
  const refusal = /default key is secret.*is_secret/u;
  assert.equal((await save({ pillars: [{ name: 'key', value: 'old', is_secret: true }] })).status, 200);
  for (const pillars of [[plain], [{ ...plain, is_secret: false }]]) {
    assertRefused(await save({ pillars }), 409, refusal);
    assertRefused(
      await sendAs(admin, 'POST /tasks', { ...task, pillars, save_as_defaults: true }),
      409,
      refusal,
    );
  }
  await sendOk(admin, 'POST /tasks', task);
  assert.equal((await save({ pillars: [plain], remove: ['key'] })).status, 200);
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

test('an import cannot make a secret field plain, but an earlier export brings back what was stored', async () => {
  const pillar = await create({ outline: { a: 'earlier', b: SECRET } });
  const findRecord = async () =>
    (await readExport()).find(({ name }) => name === pillar.name) ?? assert.fail();
  const earlier = await findRecord();
  assert.equal((await edit(pillar, { a: SECRET, b: { '!secret': null } })).status, 200);
  const exported = await findRecord();
  const record = { kind: 'pillar', tgt_type: 'root', name: pillar.name, value: { a: 'hunter2' } };
  const edited = { ...exported, outline: { ...(exported.outline as object), a: 'hunter2' } };
  for (const refused of [record, { ...record, is_secret: false }, edited])
    assert.match(await sendRecords('/import?replace_secrets=true', refused), REFUSAL);
  await sendRecords('/import?replace_secrets=true', earlier);
  assert.deepEqual((await sendOk(admin, `GET /pillars/${pillar.pid}`)).outline, earlier.outline);
});

/** Gives a collection its own repository, and returns a function that lists the problems of a plan with these pillars. */
async function startPlanning(id: string) {
  const scope = { kind: 'collection', id };
  const { clock } = await sendOk(admin, 'POST /repositories', { id, owns: [scope] });
  return async (pillars: object[], settings: object = {}): Promise<string> => {
    const answer = await sendRecords(
      '/estate-files/plan',
      { kind: 'head', records: pillars.length + 1, seen: clock, repository: id, ...settings },
      { ...scope, name: id },
      ...pillars.map((pillar) => ({ kind: 'pillar', scope, hidden: false, ...pillar })),
    );
    const { problems } = JSON.parse(answer) as { problems: { code: string; detail: string }[] };
    if (problems.length > 0) assert.doesNotMatch(answer, /hunter2/u);
    return problems.map(({ code, detail }) => `${code} ${detail}`).join('\n');
  };
}

async function addCollection(id: string) {
  await sendOk(admin, 'POST /collections', { id, name: id });
  return { tgt_type: 'collection', collection_id: id };
}

test('files cannot make a secret field plain, but can switch it off or revert to what it replaced', async () => {
  const pillar = await create({ ...(await addCollection('git')), name: 'db', value: { a: 'earlier' } });
  assert.equal((await edit(pillar, { a: SECRET })).status, 200);
  const plan = await startPlanning('git');
  for (const settings of [{}, { not_secret: ['db:a'] }])
    assert.match(
      await plan([{ name: 'db', form: { a: 'hunter2' } }], settings),
      /^invalid .*db:a: it replaces a secret.*unseal/u,
    );
  for (const a of [false, 'earlier']) assert.equal(await plan([{ name: 'db', form: { a } }]), '');
});

test('a plan refuses a new likely secret, unless not_secret lists it', async () => {
  const stored = await create({ ...(await addCollection('guess')), name: 'db', value: { token: 'kept' } });
  const plan = await startPlanning('guess');
  const files = [{ name: 'db', form: { token: 'kept', password: 'hunter2' } }];
  assert.match(
    await plan(files, { not_secret: [] }),
    /^invalid .*db:password looks like a secret.*!generate.*not_secret/u,
  );
  assert.equal(await plan(files, { not_secret: ['db:password'] }), '');
  assert.equal(await plan(files), '');
  await sendOk(admin, `POST /pillars/${stored.pid}/seal`, undefined, IF_MATCH_ANY);
  assert.match(await plan(files, { not_secret: [] }), /^drift .*colonnade pull/u);
});

test('a write that asks for the guess is refused until its likely secret is marked', async () => {
  const { pid } = await create({ name: 'app', value: { port: 1 } });
  const target = await addCollection('asked');
  await sendOk(admin, 'POST /tasks/templates', { id: 'ask', name: 'ask', schema: true });
  const app = { name: 'app', value: { password: 'hunter2' } };
  const writes: [string, object][] = [
    ['POST /pillars', { ...target, ...app }],
    [`PUT /pillars/${pid}`, { value: app.value }],
    [`PUT /pillars/${pid}/outline`, { outline: { password: 'hunter2!', pin: SECRET } }],
    ['PUT /tasks/template/ask/defaults', { pillars: [app] }],
    ['POST /tasks', { tpl_id: 'ask', collections: ['asked'], pillars: [app] }],
  ];
  for (const [request, body] of writes) {
    const headers = { ...(request.startsWith('PUT /pillars') && IF_MATCH_ANY), ...GUESS };
    const response = await sendAs(admin, request, body, { ...headers, 'colonnade-not-secret': 'app%3Aport' });
    assertRefused(response, 422, /app:password looks like a secret.*To encrypt it.*--not-secret/u);
    assert.doesNotMatch(JSON.stringify(response), /hunter2/u);
    await sendOk(admin, request, body, { ...headers, 'colonnade-not-secret': 'other, app%3Apass*' });
  }
  await sendOk(
    admin,
    'POST /tasks',
    { tpl_id: 'ask', collections: ['asked'], pillars: [], from_defaults: ['app'] },
    GUESS,
  );
  await sendOk(admin, 'POST /pillars', { ...target, ...app, name: 'sealed', is_secret: true }, GUESS);
  const proposal = await sendAs(admin, 'POST /pillars?propose=true', { ...target, ...app, name: 'b' }, GUESS);
  assertRefused(proposal, 422, /b:password looks like a secret/u);
  assert.equal(
    (await sendAs(admin, 'POST /pillars', { ...target, ...app }, { 'colonnade-guess-secrets': 'yes' }))
      .status,
    400,
  );
});

test('the guess refuses nothing that is already stored, restored, unsealed or sent without it', async () => {
  const { pid, clock } = await create({ value: { port: 1, tokens: ['a', 'b'] } });
  const send = (request: string, body?: object) =>
    sendOk(admin, request, body, { ...IF_MATCH_ANY, ...GUESS });
  await send(`PUT /pillars/${pid}`, { value: { port: 2, tokens: ['b', 'a'] } });
  await send(`PUT /pillars/${pid}`, { value: { port: 3 } });
  await send(`POST /pillars/${pid}/restore`, { tick: clock });
  await send(`POST /pillars/${pid}/rename`, { name: 'renamed_settings' });
  const secret = await create({ name: 'shown_password', value: 'hunter2', is_secret: true });
  await send(`POST /pillars/${secret.pid}/unseal`);
});

test('the guess refuses a new name that makes a stored value look like a secret', async () => {
  const { pid } = await create({ value: 'hunter2' });
  const rename = (name: string, headers = {}) =>
    sendAs(admin, `POST /pillars/${pid}/rename`, { name }, { ...IF_MATCH_ANY, ...GUESS, ...headers });
  assert.equal((await rename('root_password')).status, 422);
  assert.equal((await rename('root_password', { 'colonnade-not-secret': '*' })).status, 200);
  assert.equal((await rename('admin_password')).status, 200);
});

test('an import that asks for the guess takes is_secret and an export as answers', async () => {
  const buildRecord = (name: string) => ({
    kind: 'pillar',
    tgt_type: 'root',
    name,
    value: { password: 'hunter2' },
  });
  const send = (...records: object[]) => sendRecordsWith(GUESS, '/import?dry_run=true', records);
  const refusal = await send(buildRecord('one'));
  assert.match(refusal, /one:password looks like a secret.*is_secret: true.*--not-secret/u);
  assert.doesNotMatch(refusal, /hunter2/u);
  const head = { kind: 'estate', version: 2 };
  for (const records of [
    [
      { ...buildRecord('one'), is_secret: false },
      { ...buildRecord('two'), is_secret: true },
    ],
    [head, buildRecord('one'), { ...head, records: 1 }],
  ])
    assert.match(await send(...records), /"acceptable":true/u);
  assert.match(await sendRecords('/import?dry_run=true', buildRecord('one')), /"acceptable":true/u);
});

test('a password that is typed into an export is guessed, but one that the export brings back is not', async () => {
  const plain = await create({ value: { token: 'stored' } });
  const mixed = await create({ outline: { token: 'stored', pin: SECRET } });
  const [head = {}] = await readExport();
  const send = (record: object) =>
    sendRecordsWith(GUESS, '/import?dry_run=true', [head, record, { ...head, records: 1 }]);
  for (const [pillar, field] of [
    [plain, 'value'],
    [mixed, 'outline'],
  ] as const) {
    const record = await readRecord(String(pillar.name));
    const content = record[field] as object;
    const edited = { ...record, [field]: { ...content, password: 'hunter2' } };
    assert.match(await send(edited), /:password looks like a secret/u);
    assert.match(await send({ ...edited, is_secret: false }), /"acceptable":true/u);
    assert.equal((await edit(pillar, { ...content, token: null })).status, 200);
    assert.match(await send(record), /"acceptable":true/u);
  }
});

test('an edited export is guessed wherever it comes from, and an unedited one never is', async () => {
  const changed = await create({ value: { z: 1.5, token: 'stored', a: ['yes', '0644'] } });
  const deleted = await create({ value: { password: 'stored' } });
  const mixed = await create({ outline: { token: 'kept', pin: SECRET } });
  const [own = {}, ...records] = await readExport();
  const end = records.pop();
  const yaml = await (await world.admin.stream('GET', '/export?format=yaml')).text();
  const send = (...sent: object[]) => sendRecordsWith(GUESS, '/import?dry_run=true', sent);
  const added = { kind: 'pillar', tgt_type: 'root', name: 'db_password', value: 'Xk39fjq02LmZ' };
  const addTo = ({ name }: JsonRow, field: string) =>
    records.map((record) =>
      record.name === name
        ? { ...record, [field]: { ...(record[field] as object), db_password: added.value } }
        : record,
    );
  const assertGuessed = (report: string) => {
    assert.match(report, /db_password[^"]* looks? like/u);
    assert.doesNotMatch(report, /Xk39fjq02LmZ/u);
  };
  assertGuessed(await send(own, added, { kind: 'estate', version: 2, records: 1 }));
  assertGuessed(await send(...addTo(mixed, 'outline')));

  assert.equal((await edit(changed, { a: 1 })).status, 200);
  await sendAs(admin, `DELETE /pillars/${deleted.pid}`, undefined, IF_MATCH_ANY);
  for (const head of [own, { ...own, incarnation: 'other' }]) {
    const grown = [head, ...records, added, { ...end, records: records.length + 1 }];
    assertGuessed(await send(...grown));
    assert.match(
      await sendRecordsWith(GUESS, '/import', grown),
      /"detail":"the record in line \d+: \S+ looks like/u,
    );
    assertGuessed(await send(head, ...addTo(changed, 'value'), { ...end }));
    assert.match(await send(head, ...records, { ...end }), /"acceptable":true/u);
  }
  const restored = await fetch(new URL('/import?format=yaml', admin.url), {
    method: 'POST',
    headers: { authorization: `Bearer ${admin.token}`, 'content-type': 'application/yaml', ...GUESS },
    body: yaml,
  });
  assert.match(await restored.text(), /"acceptable":true/u);
  const harmless = [own, ...records, { ...added, name: 'port', value: 1 }];
  assert.match(await send(...harmless, { ...end, records: records.length + 1 }), /"acceptable":true/u);
});

test('an export that is sorted, filtered or rewritten as by jq still restores its likely secrets', async () => {
  const deleted = await create({ value: { password: 'stored' } });
  const spare = await create({ value: 'spare' });
  const numbers = await fetch(new URL('/import?format=yaml', admin.url), {
    method: 'POST',
    headers: { authorization: `Bearer ${admin.token}`, 'content-type': 'application/yaml' },
    body: '{kind: pillar, tgt_type: root, name: numbers, value: [1.0, 1234567890123456789]}',
  });
  assert.equal(numbers.status, 200, await numbers.text());
  const [head = {}, ...records] = await readExport();
  const end = records.pop();
  await sendAs(admin, `DELETE /pillars/${deleted.pid}`, undefined, IF_MATCH_ANY);
  const pillars = records.filter(({ kind }) => kind === 'pillar');
  const sorted = [...records.filter(({ kind }) => kind !== 'pillar'), ...pillars.toReversed()];
  for (const kept of [records, sorted, records.filter(({ name }) => name !== spare.name)]) {
    const file = [head, ...kept, { ...end, records: kept.length }];
    assert.match(await sendRecordsWith(GUESS, '/import?dry_run=true', file), /"acceptable":true/u);
  }
});

async function readRecord(name: string): Promise<JsonRow> {
  return (await readExport()).find((record) => record.name === name) ?? assert.fail(name);
}

async function readExport(): Promise<JsonRow[]> {
  const headers = { authorization: `Bearer ${admin.token}` };
  const text = await (await fetch(new URL('/export?format=json', admin.url), { headers })).text();
  return text
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
}

async function assertLookupSecret(name: string, value: unknown): Promise<JsonRow> {
  const [pillar = assert.fail(name)] = (await sendOk(admin, 'POST /pillars/search', { name }))
    .items as JsonRow[];
  assert.equal(pillar.hidden, true);
  assert.doesNotMatch(JSON.stringify(await sendOk(admin, `GET /pillars/${pillar.pid}/versions`)), /hunter/u);
  assert.deepEqual((await sendOk(admin, `POST /pillars/${pillar.pid}/reveal`)).value, value);
  return pillar;
}

test('a value for a name under colonnade_secret/ is hidden and encrypted, however it is sent', async () => {
  const value = { user: 'hunter1', pins: [7, 'hunter2'] };
  const contents = [
    { value },
    { value, is_secret: true },
    { value, is_secret: false },
    { value, hidden: true },
    { outline: value, hidden: false },
  ];
  for (const [index, content] of contents.entries()) {
    const name = `colonnade_secret/sent/${index}`;
    await create({ name, ...content });
    assert.equal((await edit(await assertLookupSecret(name, value), 'hunter3')).status, 200);
    await assertLookupSecret(name, 'hunter3');
    await sendRecords('/import', { kind: 'pillar', tgt_type: 'root', name: `${name}/imported`, ...content });
    await assertLookupSecret(`${name}/imported`, value);
  }
});

test('a lookup secret cannot be unsealed or unhidden, and nothing readable takes such a name', async () => {
  const name = 'colonnade_secret/kept';
  const { pid } = await create({ name, value: 'hunter2' });
  const send = (request: string, body: object) => sendAs(admin, request, body, IF_MATCH_ANY);
  for (const query of ['', '?propose=true'])
    assertRefused(await send(`POST /pillars/${pid}/unseal${query}`, { field: '' }), 422, /not encrypted/u);
  assertRefused(
    await send(`PUT /pillars/${pid}/outline`, { outline: SECRET, hidden: false }),
    422,
    /not hidden/u,
  );
  await assertLookupSecret(name, 'hunter2');

  const rename = async (content: object) =>
    send(`POST /pillars/${(await create(content)).pid}/rename`, { name: `${name}2` });
  for (const content of [{ value: 1 }, { value: 1, is_secret: true }, { outline: SECRET }])
    assertRefused(await rename(content), 422, /not hidden.*pillar create/u);
  assertRefused(await rename({ value: 1, hidden: true }), 422, /not encrypted.*pillar seal/u);
  assert.equal((await rename({ outline: SECRET, hidden: true })).status, 200);

  const text = { tgt_type: 'root', name: `${name}3`, outline: { '!text': 'hunter2' } };
  assertRefused(await sendAs(admin, 'POST /pillars', text), 422, /not encrypted/u);
  await sendOk(admin, 'POST /tasks/templates', { id: 'look', name: 'look', schema: true });
  const defaults = { pillars: [{ name, value: 'hunter2' }] };
  assertRefused(
    await sendAs(admin, 'PUT /tasks/template/look/defaults', defaults),
    422,
    /A task can't have one/u,
  );

  await addCollection('looked');
  const plan = await startPlanning('looked');
  const generated = { name, form: { '!generate': { type: 'password' } } };
  assert.match(await plan([{ name, form: 'hunter2', hidden: true }]), /not encrypted.*!generate/u);
  assert.match(await plan([generated]), /not hidden.*under "hidden"/u);
  assert.equal(await plan([{ ...generated, hidden: true }]), '');
});

test('an edited export cannot unhide a lookup secret, or create a visible one', async () => {
  const name = 'colonnade_secret/edited';
  const { pid } = await create({ name, value: 'hunter1' });
  const record = { ...(await readRecord(name)), hidden: false };
  assert.match(await sendRecords('/import', record), /"acceptable":true/u);
  await assertLookupSecret(name, 'hunter1');
  await sendAs(admin, `DELETE /pillars/${pid}`, undefined, IF_MATCH_ANY);
  assert.match(await sendRecords('/import', record), /"acceptable":true/u);
  await assertLookupSecret(name, 'hunter1');
});

test('a stored visible pillar with the prefix survives an export and a restore, but an edit must hide it', async () => {
  const name = 'colonnade_secret/older';
  const pillar = await create({ name, value: { a: 'hunter1' } });
  await unhideInStore(world.storePath, String(pillar.pid));
  const record = await readRecord(name);
  assert.match(await sendRecords('/import', record), /"acceptable":true/u);
  const { clock, hidden } = await sendOk(admin, `GET /pillars/${pillar.pid}`);
  assert.equal(hidden, false);
  assertRefused(await edit(pillar, SECRET), 422, /Make it hidden/u);
  const outline = { ...(record.outline as object), b: 'hunter2' };
  await sendRecords('/import', { ...record, hidden: true, outline });
  await assertLookupSecret(name, { a: 'hunter1', b: 'hunter2' });
  await sendOk(admin, `POST /pillars/${pillar.pid}/restore`, { tick: clock }, IF_MATCH_ANY);
});

test('renaming a stored visible pillar with the prefix can be undone, but not after an edit', async () => {
  const name = 'colonnade_secret/renamed';
  const pillar = await create({ name, value: { a: 'hunter1' } });
  await unhideInStore(world.storePath, String(pillar.pid));
  const rename = (to: string) =>
    sendAs(admin, `POST /pillars/${pillar.pid}/rename`, { name: to }, IF_MATCH_ANY);
  assert.equal((await rename('ordinary')).status, 200);
  assertRefused(await rename(`${name}2`), 422, /not hidden/u);
  assert.equal((await rename(name)).status, 200);
  assert.equal((await sendOk(admin, `GET /pillars/${pillar.pid}`)).hidden, false);
  assert.equal((await rename('ordinary')).status, 200);
  assert.equal((await edit(pillar, { a: { '!secret': null }, b: 'hunter2' })).status, 200);
  assertRefused(await rename(name), 422, /not hidden/u);
});
