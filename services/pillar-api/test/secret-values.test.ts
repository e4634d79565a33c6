// A secret that is invalid, or that no minion would get, is refused when it is written.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import {
  type ApiUser,
  assertRefused,
  IF_ABSENT,
  IF_MATCH_ANY,
  sendAs,
  sendOk,
} from '@colonnade/test-support/pillar-api/review-requests';
import { startTeamsWorld, type TeamsWorld } from '@colonnade/test-support/pillar-api/teams';
import { inProcess } from './in-process.ts';

const IN_BASE = { tgt_type: 'root' };
const IN_WEB = { tgt_type: 'collection', collection_id: 'web' };
const SCHEMA = {
  type: 'object',
  required: ['port'],
  additionalProperties: false,
  properties: { port: { type: 'integer' }, password: { type: 'string', minLength: 8 } },
};

let teams: TeamsWorld;
let admin: ApiUser;

before(async () => {
  teams = await startTeamsWorld({ start: inProcess });
  ({ admin } = teams);
  await sendOk(admin, 'PUT /masters/m1/minions/web-1', { collections: ['web'] }, IF_ABSENT);
});
after(() => teams[Symbol.asyncDispose]());

const setSchema = (name: string, schema: object) =>
  sendOk(admin, `PUT /schemas/${encodeURIComponent(`root:${name}`)}`, { schema }, IF_ABSENT);
const create = (name: string, content: object, place: object = IN_WEB, query = '') =>
  sendAs(admin, `POST /pillars${query}`, { ...place, name, ...content });
const withPassword = (password: string | null, port: unknown = 1) => ({
  outline: { port, password: { '!secret': password } },
});

async function importPillar(name: string, content: object, query = ''): Promise<string> {
  const response = await fetch(`${admin.url}/import${query}`, {
    method: 'POST',
    headers: { authorization: `Bearer ${admin.token}`, 'content-type': 'application/x-ndjson' },
    body: JSON.stringify({ kind: 'pillar', ...IN_WEB, name, ...content }),
  });
  return await response.text();
}

test('a new secret field must fit the schema', async () => {
  await setSchema('fields', SCHEMA);
  const refused = await create('fields', withPassword('hunter2'));
  assertRefused(refused, 422, /fields:password must .*8/u);
  assert.doesNotMatch(JSON.stringify(refused), /hunter2/u);
  const port = { '!secret': 'many' };
  assertRefused(await create('fields', withPassword('long enough', port)), 422, /port must be integer/u);
  const { pid } = await create('fields', withPassword('long enough', { '!secret': 1 }));
  const edit = (body: object) => sendAs(admin, `PUT /pillars/${pid}/outline`, body, IF_MATCH_ANY);
  assertRefused(await edit(withPassword('short', { '!secret': null })), 422, /fields:password/u);
  assert.equal((await edit(withPassword(null, { '!secret': 2 }))).status, 200);
});

test('a new whole secret must fit the schema, and its keys stay secret', async () => {
  await setSchema('whole', SCHEMA);
  const refused = await create('whole', { value: { port: 1, alice: 1 }, is_secret: true });
  assertRefused(refused, 422, /whole is encrypted, and violates #\/additionalProperties/u);
  assert.doesNotMatch(JSON.stringify(refused), /alice/u);
  const { pid } = await create('whole', { value: { port: 1 }, is_secret: true });
  const replaced = await sendAs(admin, `POST /pillars/${pid}/replace`, { value: {} }, IF_MATCH_ANY);
  assertRefused(replaced, 422, /whole must .*port/u);
});

test('a new secret is checked as it merges, as a lookup and in an import', async () => {
  await setSchema('merged', SCHEMA);
  await create('colonnade_merge', { value: { merged: 'deep' } }, IN_BASE);
  await create('merged', { value: { port: 1 } }, IN_BASE);
  assert.equal((await create('merged', { value: { password: 'long enough' }, is_secret: true })).status, 201);

  await setSchema('colonnade_secret/pin', { type: 'string', pattern: '^[0-9]+$' });
  assertRefused(await create('colonnade_secret/pin', { value: 'abc' }), 422, /must match/u);

  await setSchema('imported', SCHEMA);
  for (const content of [withPassword('short'), { value: { port: 'many' }, is_secret: true }])
    for (const query of ['', '?dry_run=true'])
      assert.match(await importPillar('imported', content, query), /breaks a schema/u);
  assert.doesNotMatch(await importPillar('imported', withPassword('long enough')), /breaks a schema/u);
});

test("a schema can't be used to guess a stored secret", async () => {
  const { pid } = await create('stored', withPassword('short'));
  await create('stored_whole', { value: 'short', is_secret: true });
  await setSchema('stored', SCHEMA);
  await setSchema('stored_whole', SCHEMA);
  await sendOk(admin, `PUT /pillars/${pid}/outline`, withPassword(null, { '!secret': 2 }), IF_MATCH_ANY);
});

test("an environment's value is refused if every minion would get a narrower shared value", async () => {
  const name = 'colonnade_secret/pay';
  const stage = `${name};env=stage`;
  const value = { value: 'v' };
  const inLinux = { ...IN_WEB, collection_id: 'linux' };
  await create(name, value);
  const shadowed = /no minion would get this value of pay for stage.*collection web/u;
  assertRefused(await create(stage, value, inLinux), 409, shadowed);
  const { pid } = await create(stage, value);
  assertRefused(await sendAs(admin, `POST /pillars/${pid}/move`, inLinux, IF_MATCH_ANY), 409, shadowed);
  await sendOk(admin, `DELETE /pillars/${pid}`, undefined, IF_MATCH_ANY);
  const other = await create('colonnade_secret/other', value, inLinux);
  const rename = (to: string) =>
    sendAs(admin, `POST /pillars/${other.pid}/rename`, { name: to }, IF_MATCH_ANY);
  assertRefused(await rename(stage), 409, shadowed);
  assert.equal((await rename('colonnade_secret/other;env=stage')).status, 200);

  const forced = await create(stage, value, IN_BASE, '?force=true');
  await sendOk(admin, `PUT /pillars/${forced.pid}/outline`, { outline: { '!secret': 'w' } }, IF_MATCH_ANY);
  await sendOk(admin, 'PUT /masters/m1/minions/db-1', { collections: ['db'] }, IF_ABSENT);
  assert.equal((await create(stage, value, inLinux)).status, 201);
});

test("an environment's value is accepted in a scope that has no minions yet", async () => {
  await sendOk(admin, 'POST /collections', { id: 'empty', name: 'empty' });
  await create('colonnade_secret/early', { value: 'v' });
  const inEmpty = { ...IN_WEB, collection_id: 'empty' };
  assert.equal((await create('colonnade_secret/early;env=stage', { value: 'v' }, inEmpty)).status, 201);
});
