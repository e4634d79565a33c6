import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { runInProcess } from '@colonnade/test-support/cli/in-process';
import {
  type ApiUser,
  createToken,
  IF_ABSENT,
  sendAs,
  sendOk,
} from '@colonnade/test-support/pillar-api/review-requests';
import { startTeamsWorld, type TeamsWorld } from '@colonnade/test-support/pillar-api/teams';

let teams: TeamsWorld;
let web: ApiUser;

before(async () => {
  teams = await startTeamsWorld();
  web = await teams.createMember('web');
  await sendOk(web, 'PUT /masters/m1/minions/web-1', { collections: ['web'] }, IF_ABSENT);
});
after(() => teams[Symbol.asyncDispose]());

/** @returns the standard error */
async function run({ url, token }: ApiUser, line: string, expected: number): Promise<string> {
  const cwd = teams.world.dir;
  const env = { PATH: process.env.PATH, HOME: cwd, COLONNADE_URL: url, COLONNADE_TOKEN: String(token) };
  const { code, stderr } = await runInProcess(line.split(' '), { cwd, env });
  assert.equal(code, expected, `${line}\n${stderr}`);
  return stderr;
}

test("a team's token works on its own records, and the router refuses it what no team may do", async () => {
  const write = async (collection_id: string) =>
    (await sendAs(web, 'POST /pillars', { tgt_type: 'collection', collection_id, name: 'a', value: 1 }))
      .status;
  assert.deepEqual([await write('web'), await write('db'), await write('monitoring')], [201, 403, 403]);
  const collections = (await sendOk(web, 'GET /collections')).items as { id: string }[];
  assert.deepEqual(collections.map(({ id }) => id).sort(), ['linux', 'monitoring', 'web']);
  const refusal = await sendAs(web, 'POST /tasks/templates', {});
  assert.equal(refusal.status, 403);
  assert.match(String(refusal.detail), /a role in a team does not allow this/u);
});

for (const [line, fix] of [
  ['minion set m1 wbe-1 --collection web', /your team's minions must match m1\/web-\*$/mu],
  ['service create shop --type order.placed', /your team's services must match web-\*$/mu],
  ['pull estate', /own repository.*--repository/u],
  ['minion add m1 web-1 --collection db', /"uses", which gives the team its secrets/u],
  ['collection create top --name Top', /team web don't cover it/u],
  ['collection rule delete web --yes', /for the whole estate: a role in a team does not allow this/u],
] as const)
  test(`a refusal tells a member the fix, and names no role that they have: ${line}`, async () => {
    const refusal = await run(web, line, 4);
    assert.match(refusal, fix);
    assert.match(refusal, /to do: .*what your team owns/u);
    assert.doesNotMatch(refusal, /roles: |ask for a token/u);
  });

test('a member who lacks a role is told which one', async () => {
  const viewer = await teams.createMember('web', ['viewer'], 'vic');
  assert.match(await run(viewer, 'minion set m1 web-2 --collection web', 4), /roles: editor/u);
});

test('only a member is told about their team', async () => {
  assert.match(await run(web, 'explain db-1', 3), /as far as your team can see/u);
  const scoped = await createToken(teams.admin, 'scoped', { role: 'editor', collections: ['web'] });
  assert.match(await run(scoped, 'explain db-1', 3), /as far as your scoped role can see/u);
  assert.match(await run(scoped, 'collection get db', 4), /\(roles: viewer.*to do: ask for a token/su);
});

test('a member hears that a task has no identity only after asking for one', async () => {
  await sendOk(teams.admin, 'POST /tasks/templates', { id: 'deploy', name: 'Deploy', schema: true });
  const line = 'task create deploy --minion m1/web-1';
  assert.doesNotMatch(await run(web, line, 0), /no identity/u);
  assert.match(await run(web, `${line} --save task`, 0), /no identity/u);
  assert.match(await run(await createToken(teams.admin, 'editor', 'editor'), line, 0), /no identity/u);
});
