// `colonnade secret` for teams, under protections and beside old records, and `--force` on the commands that can cut a user off.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { after, before, test } from 'node:test';
import { type ExplainResponse, joinOutline, MERGE_OPTIONS_PILLAR } from '@colonnade/contracts';
import { type EstateStore, openSqliteStore } from '@colonnade/estate-store';
import { runInProcess } from '@colonnade/test-support/cli/in-process';
import { type ApiUser, IF_ABSENT, sendOk } from '@colonnade/test-support/pillar-api/review-requests';
import {
  moveSecrets,
  startMerger,
  startTeamsWorld,
  type TeamsWorld,
} from '@colonnade/test-support/pillar-api/teams';
import { readClock } from '../src/minions/states/record.ts';

const resources = new AsyncDisposableStack();
let teams: TeamsWorld;
let store: EstateStore;

async function run(line: string, expectedCode = 0, { url, token }: ApiUser = teams.admin): Promise<string> {
  const cwd = teams.world.dir;
  const env = { COLONNADE_URL: url, COLONNADE_TOKEN: String(token), HOME: cwd, PATH: process.env.PATH };
  const { code, stdout, stderr } = await runInProcess(line.split(' '), { env, cwd, stdin: 'text' });
  assert.equal(code, expectedCode, `${line}\n${stdout}${stderr}`);
  return line.endsWith('--json') ? stdout : stdout + stderr;
}

async function listPlaces(name: string, user?: ApiUser): Promise<string[]> {
  const { items } = JSON.parse(await run(`secret get ${name} --json`, 0, user));
  return items.map(
    (value: { name: string; tgt_id: string }) =>
      `${value.name.replace('colonnade_secret/', '')} ${value.tgt_id}`,
  );
}

/** Records a compile of web-1 with one lookup. */
async function recordUse(name: string, env = 'base'): Promise<void> {
  const minion = { master: 'm1', id: 'web-1' };
  const clock = await readClock(store);
  const [use] = await store.getSecretUses([minion]);
  const restart = { epoch: use?.storeEpoch ?? '', lookups: [], is_checked: true };
  const lookups = [{ name, env, digest: 'x' }];
  const uses = [{ ...minion, day: '2027-01-08', clock: clock.tick, is_served: true, lookups, restart }];
  await store.recordMinionEvidence({ clock, nowMs: Date.now(), uses });
}

async function assertNeedsForce(line: string, refusalCode = 5): Promise<void> {
  assert.match(await run(line, refusalCode), /m1\/web-1/u, line);
  await run(`${line} --force`);
}

before(async () => {
  teams = resources.use(await startTeamsWorld());
  resources.use(await startMerger(teams.world));
  store = resources.use(await openSqliteStore({ path: teams.world.storePath }));
  await moveSecrets(teams);
  await sendOk(teams.admin, 'PUT /masters/m1/minions/web-1', { collections: ['web'] }, IF_ABSENT);
});
after(() => resources.disposeAsync());

test("a team's member works with the team's values, and learns of no others", async () => {
  const web = await teams.createMember('web');
  for (const name of ['db/password', 'db/absent']) {
    assert.match(await run(`secret create ${name}`, 2, web), /add --collection ID/u);
    assert.match(await run(`secret get ${name}`, 3, web), /there is no secret "db\/\w+"\n$/u);
  }
  await run('secret create web/key --collection web', 0, web);
  await run('secret create web/key --env stage', 0, web);
  await run('secret replace web/key --env stage', 0, web);
  assert.equal(await run('secret reveal web/key --env stage', 0, web), 'text');
  await run('secret rename web/key web/login', 0, web);
  await run('secret move web/login --to-minion web-1', 0, web);
  assert.deepEqual(await listPlaces('web/login', web), ['web/login web-1', 'web/login;env=stage web-1']);
  assert.doesNotMatch(await run('secret list', 0, web), /password|api_key/u);
});

test('the command that replaces a secret of a root environment works', async () => {
  const value = joinOutline({}, { value: { '!secret-ref': 'colonnade_secret/db/password' }, hidden: true });
  const root = { tgtType: 'root', tgtId: 'root', pillarenv: 'prod', value, isSecret: true } as const;
  await run('secret create beside');
  for (const name of ['alone', 'beside']) {
    const record = { ...root, pid: crypto.randomUUID(), name: `colonnade_secret/${name}` };
    const mutations = [{ kind: 'pillar.create' as const, record }];
    await store.write({ by: 'test', atMs: Date.now(), mutations, events: [] });
    await run(`secret create ${name} --env prod`);
    assert.ok((await listPlaces(name)).includes(`${name};env=prod m1.secrets`));
  }
});

test("an environment's value is not stored unnoticed where the shared one would still win", async () => {
  await run('secret create pay/key --collection web');
  assert.match(await run('secret create pay/kye --env stage', 2), /did you mean pay\/key\?/u);
  assert.match(await run('secret create pay/kye --env stage --master m1'), /warning: .*no shared value/u);
  assert.match(await run('secret get pay/key --master m1', 3), /it is in collection web/u);
  assert.match(await run('secret create pay/key', 5), /colonnade secret replace/u);
  assert.doesNotMatch(await run('secret create pay/key --env prod'), /warning/u);
  assert.match(await run('secret create pay/key --env stage --master m1', 5), /no minion would get/u);
});

test("a name's merge options apply to an environment's value in an explanation", async () => {
  const name = 'colonnade_secret/merged';
  const create = (collection_id: string, name: string, content: object) =>
    sendOk(teams.admin, 'POST /pillars', { tgt_type: 'collection', collection_id, name, ...content });
  await create('web', MERGE_OPTIONS_PILLAR, { value: { [name]: 'deep' } });
  await create('m1.secrets', name, { outline: { user: { '!secret': 'u' } } });
  await create('web', `${name};env=stage`, { outline: { pin: { '!secret': 'p' } } });
  for (const [pillarenv, expected] of [
    ['auto', ['user']],
    ['auto,stage', ['pin', 'user']],
  ] as const) {
    const query = `master=m1&minion_id=web-1&lookups=all&pillarenv=${pillarenv}`;
    const { keys } = (await sendOk(teams.admin, `GET /explain?${query}`)) as unknown as ExplainResponse;
    const { fields = [] } = keys.find((key) => key.name === name) ?? {};
    assert.deepEqual(fields.map((field) => field.path).sort(), expected);
  }
});

test("a mapping's fields are replaced one by one, or all at once", async () => {
  const file = path.join(teams.world.dir, 'map.yaml');
  writeFileSync(file, 'user: ann');
  await run('secret create map --value-file map.yaml');
  await run('secret replace map --field user');
  writeFileSync(file, 'user: !secret ben\npin: !secret new');
  await run('pillar set colonnade_secret/map --collection m1.secrets --value-file map.yaml --yes');
  assert.doesNotMatch(await run('secret get map --json'), /ben/u);
  assert.equal(await run('secret reveal map --field pin'), 'new');
});

test('a proposal moves all of the values', async () => {
  for (const options of ['', ' --env stage']) await run(`secret create held${options}`);
  const { id } = JSON.parse(
    await run('secret move held --to-collection web --propose --reason why --json', 9),
  );
  await run(`proposal apply ${id}`);
  assert.deepEqual(await listPlaces('held'), ['held web', 'held;env=stage web']);
});

test('the commands for collections, minions and masters take --force', async () => {
  await run('secret create inherited --collection linux');
  await recordUse('inherited');
  await assertNeedsForce('collection set web --top');
  await run('collection set web --parent linux');
  await assertNeedsForce('minion set m1 web-1 --collection monitoring --yes');
  await run('minion set m1 web-1 --collection web --yes');
  await recordUse('held', 'stage');
  await assertNeedsForce('master set m1 --env prod --yes');
  await run('master set m1 --env prod --env stage');
  await recordUse('db/password');
  await assertNeedsForce('collection rule delete m1.secrets --yes');
});

test('import, plan and apply take --force', async () => {
  const { dir } = teams.world;
  await recordUse('inherited');
  const moved = { kind: 'collection', id: 'web', name: 'web', parent_id: 'monitoring' };
  writeFileSync(path.join(dir, 'moved.ndjson'), JSON.stringify(moved));
  await assertNeedsForce('import moved.ndjson --yes', 7);
  await run('collection set web --parent linux');

  await run('repository create infra --all');
  await run('pull estate --repository infra');
  const file = path.join(dir, 'estate/collections/web.yaml');
  writeFileSync(file, readFileSync(file, 'utf8').replace('parent: linux', 'parent: monitoring'));
  const identity = ['-c', 'user.name=Ann', '-c', 'user.email=ann@example.org'];
  for (const args of [
    ['init', '-q'],
    ['add', '.'],
    [...identity, 'commit', '-qm', 'Move web'],
  ])
    execFileSync('git', args, { cwd: path.join(dir, 'estate'), stdio: 'ignore' });
  await assertNeedsForce('plan estate', 7);
  await assertNeedsForce('apply estate --yes', 7);
});
