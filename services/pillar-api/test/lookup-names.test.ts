// A new lookup secret must have a name and a place at which a lookup finds it.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import {
  assertRefused,
  IF_ABSENT,
  IF_MATCH_ANY,
  sendAs,
  sendOk,
} from '@colonnade/test-support/pillar-api/review-requests';
import { moveSecrets, startTeamsWorld, type TeamsWorld } from '@colonnade/test-support/pillar-api/teams';
import { inProcess } from './in-process.ts';

const SECRETS = { tgt_type: 'collection', collection_id: 'm1.secrets' };

let teams: TeamsWorld;
before(async () => {
  teams = await startTeamsWorld({ start: inProcess });
  await moveSecrets(teams);
  await sendOk(teams.admin, 'POST /masters', { id: 'm2', envs: ['feature/login-2.0'] });
});
after(() => teams[Symbol.asyncDispose]());

const create = (name: string, target: object = SECRETS) =>
  sendAs(teams.admin, 'POST /pillars', { ...target, name: `colonnade_secret/${name}`, value: 'text' });

async function importRecords(records: readonly object[]) {
  const response = await fetch(`${teams.admin.url}/import`, {
    method: 'POST',
    headers: { authorization: `Bearer ${teams.admin.token}`, 'content-type': 'application/x-ndjson' },
    body: records.map((record) => `${JSON.stringify(record)}\n`).join(''),
  });
  return { status: response.status, detail: await response.text() };
}

test('names that nobody could mean are refused', async () => {
  for (const [name, problem] of [
    ['', /add the name/u],
    [';env=stage', /add the name/u],
    ['key ', /with a space/u],
    [' key', /with a space/u],
    ['key ;env=stage', /with a space/u],
    ['\ufeffkey', /<U\+FEFF>key.* invisible/u],
    ['a\u00a0b', /<U\+00A0>/u],
    ['a\u200db', /<U\+200D>/u],
    ['colonnade_secret/key', /twice/u],
    ['key;env=base', /shared value/u],
    ['key;env=', /environment name is empty/u],
    ['key;env=stage;env=prod', /twice/u],
    ['key;env=a,b', /environment name contains/u],
  ] as const)
    assertRefused(await create(name), 422, problem);
});

test('unusual names and branches are accepted', async () => {
  for (const name of ['a b', 'a;b=c', 'пароль', 'می\u200cخواهم', 'x/colonnade_secret/y', 'key;env=stage'])
    assert.equal((await create(name)).status, 201, name);
  assert.equal((await create('key;env=feature/login-2.0', { tgt_type: 'root' })).status, 201);
});

test('a root environment takes no lookup secret', async () => {
  const response = await create('pay/key', { tgt_type: 'root', env: 'stage' });
  assertRefused(response, 422, /colonnade secret create 'pay\/key' --env 'stage'$/u);
});

test("an environment's value needs a master in its scope that lists the environment", async () => {
  assertRefused(
    await create('key;env=qa', { tgt_type: 'root' }),
    422,
    /no master lists .* MASTER --env 'qa'$/u,
  );
  assertRefused(
    await create('key;env=feature/login-2.0'),
    422,
    /colonnade master set m1 --env 'prod' --env 'stage' --env 'feature\//u,
  );

  const pillar = { kind: 'pillar', tgt_type: 'root', name: 'colonnade_secret/key;env=qa', value: 'text' };
  assertRefused(await importRecords([pillar]), 422, /no master lists/u);
  assert.equal((await importRecords([pillar, { kind: 'master', id: 'm3', envs: ['qa'] }])).status, 200);
});

test('a stored value can be edited, deleted and restored after its environment is gone', async () => {
  const { admin } = teams;
  await sendOk(admin, 'POST /masters', { id: 'm4', envs: ['old'] });
  const { pid } = await create('legacy;env=old', { tgt_type: 'root' });
  await sendOk(admin, 'PUT /masters/m4', { envs: [], on_unknown_minion: 'register' }, IF_MATCH_ANY);
  const { clock } = await sendOk(admin, `PUT /pillars/${pid}/outline`, { outline: 'other' }, IF_MATCH_ANY);
  await sendOk(admin, `DELETE /pillars/${pid}`, undefined, IF_MATCH_ANY);
  await sendOk(admin, `POST /pillars/${pid}/restore`, { tick: clock }, IF_ABSENT);
});
