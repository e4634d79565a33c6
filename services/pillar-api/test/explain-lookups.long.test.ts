// Explanations and `pillar access` say what a lookup gets. test/render/lookup-envs.long.test.ts compares with Salt.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { stripVTControlCharacters } from 'node:util';
import { type ExplainResponse, joinOutline } from '@colonnade/contracts';
import { type EstateStore, openSqliteStore } from '@colonnade/estate-store';
import { runAsOnTerminal } from '@colonnade/test-support/cli/in-process';
import {
  type ApiUser,
  IF_ABSENT,
  IF_MATCH_ANY,
  sendOk,
} from '@colonnade/test-support/pillar-api/review-requests';
import {
  moveSecrets,
  startMerger,
  startTeamsWorld,
  type TeamsWorld,
} from '@colonnade/test-support/pillar-api/teams';
import { waitFor } from '@colonnade/test-support/wait-for';
import { readClockAndChangedKeys } from '../src/estate/read-snapshot.ts';

const SECRETS = { tgt_type: 'collection', collection_id: 'm1.secrets' };
const PAY = 'colonnade_secret/pay/key';
const resources = new AsyncDisposableStack();
const pids = new Map<string, unknown>();
let teams: TeamsWorld;
let store: EstateStore;

async function create(name: string, outline: unknown = 'text', target: object = SECRETS): Promise<void> {
  const body = { ...target, name: `colonnade_secret/${name}`, outline };
  pids.set(name, (await sendOk(teams.admin, 'POST /pillars', body)).pid);
}

async function explain(query: string, user: ApiUser = teams.admin): Promise<ExplainResponse> {
  return (await sendOk(
    user,
    `GET /explain?master=m1&minion_id=web-1&${query}`,
  )) as unknown as ExplainResponse;
}

const findKey = ({ keys }: ExplainResponse, name = PAY) => keys.find((key) => key.name === name);

async function runCli(args: string): Promise<string> {
  const { url, token } = teams.admin;
  const env = { COLONNADE_URL: url, COLONNADE_TOKEN: String(token), HOME: teams.world.dir };
  const { code, output } = await runAsOnTerminal(args.split(' '), {
    env,
    cwd: teams.world.dir,
    columns: 400,
  });
  assert.equal(code, 0, output);
  return stripVTControlCharacters(output);
}

before(async () => {
  teams = resources.use(await startTeamsWorld());
  resources.use(await startMerger(teams.world));
  store = resources.use(await openSqliteStore({ path: teams.world.storePath }));
  await moveSecrets(teams);
  await sendOk(teams.admin, 'PUT /masters/m1/minions/web-1', { collections: ['web'] }, IF_ABSENT);
  for (const name of ['pay/key', 'pay/key;env=stage', 'sandbox;env=stage']) await create(name);
  await create('url', { '!secret-text': `pay://\${${PAY}}` });
});
after(() => resources.disposeAsync());

test('an explanation shows the value that a file in the environment gets', async () => {
  for (const [pillarenv, value] of [
    ['auto', 'pay/key'],
    ['base', 'pay/key'],
    ['prod', 'pay/key'],
    ['stage', 'pay/key;env=stage'],
    ['auto,stage', 'pay/key;env=stage'],
  ] as const) {
    const explanation = await explain(`pillarenv=${pillarenv}&layers=show`);
    assert.equal(findKey(explanation)?.winner.pid, pids.get(value), pillarenv);
    assert.deepEqual(findKey(explanation)?.lookup_envs, ['stage']);
    assert.ok(explanation.keys.every(({ name }) => !name.includes(';env=')));
    const failing = value.endsWith('stage') ? [] : ['colonnade_secret/sandbox'];
    assert.deepEqual(
      explanation.lookups?.failing.map(({ name }) => name),
      failing,
      pillarenv,
    );
  }
  for (const args of ['--pillarenv stage --name pay/key', `--name ${PAY};env=stage`])
    assert.match(await runCli(`explain web-1 ${args}`), /pay\/key +\*+ +collection m1\.secrets for stage/u);
  const { clock } = await explain('');
  assert.equal(findKey(await explain(`pillarenv=stage&at=${clock}`))?.winner.lookup_env, 'stage');
});

test('in an unknown environment, only the names without values for environments are served', async () => {
  const output = await runCli('explain web-1 --pillarenv auto,feature');
  assert.match(output, /db\/password .*may be looked up/u);
  assert.match(output, /pay\/key fails in feature: it has values for environments/u);
  assert.match(output, /url fails in feature: it refers to pay\/key, which has/u);
  assert.doesNotMatch(output, /pay\/key .*may be looked up/u);
});

test("a preview puts an environment's value in place of the shared one", async () => {
  const changes = [{ op: 'set', ...SECRETS, name: `${PAY};env=prod`, is_secret: true }];
  for (const [pillarenv, change] of [
    ['prod', 0],
    ['stage', undefined],
  ] as const) {
    const body = { master: 'm1', minion_id: 'web-1', pillarenv, changes };
    const preview = await sendOk(teams.admin, 'POST /explain/preview', body);
    assert.equal(findKey(preview as unknown as ExplainResponse)?.winner.change, change);
  }
});

test('a secret that an older release stored in a root environment wins no lookup', async () => {
  const value = joinOutline({}, { value: { '!secret-ref': 'colonnade_secret/db/password' }, hidden: true });
  const root = { tgtType: 'root', tgtId: 'root', pillarenv: 'prod', value, isSecret: true } as const;
  const mutations = ['pay/key', 'stray'].map((name) => ({
    kind: 'pillar.create' as const,
    record: { ...root, pid: crypto.randomUUID(), name: `colonnade_secret/${name}` },
  }));
  await store.write({ by: 'test', atMs: Date.now(), mutations, events: [] });
  const explanation = await explain('pillarenv=prod');
  assert.equal(findKey(explanation)?.winner.pid, pids.get('pay/key'));
  assert.match(JSON.stringify(explanation.lookups), /stray","reason":"it is in prod, which lookups don't/u);
});

test('health names the lookup secrets that are visible, unencrypted or in a root environment', async () => {
  const readWarnings = async () => String((await sendOk(teams.admin, 'GET /health')).warnings);
  assert.match(
    await readWarnings(),
    /pay\/key .*root environment prod.*secret create 'pay\/key' --env 'prod'/u,
  );
  const base = { tgtType: 'root', tgtId: 'root', pillarenv: 'base' } as const;
  const records = [
    { name: 'open', isSecret: false, value: 'text' },
    { name: 'plain', isSecret: true, value: joinOutline({}, { value: 'text', hidden: true }) },
  ].map((record) => ({
    ...base,
    ...record,
    pid: crypto.randomUUID(),
    name: `colonnade_secret/${record.name}`,
  }));
  const header = { by: 'test', atMs: Date.now(), events: [] };
  await store.write({ ...header, mutations: records.map((record) => ({ kind: 'pillar.create', record })) });
  await waitFor('both warnings', async () =>
    /open .* is visible.*plain .* unencrypted.*stray/u.test(await readWarnings()),
  );
  for (const { pid } of records) await sendOk(teams.admin, `DELETE /pillars/${pid}`, undefined, IF_MATCH_ANY);
  await waitFor('their end', async () => !/visible|unencrypted/u.test(await readWarnings()));
});

test("a team learns nothing about the environments' values that it may not read", async () => {
  const web = await teams.createMember('web');
  await create('web/own', 'text', { tgt_type: 'collection', collection_id: 'web' });
  const askAll = () =>
    Array.fromAsync(['auto', 'prod', 'auto,prod'], async (pillarenv) => ({
      ...(await explain(`pillarenv=${pillarenv}`, web)),
      clock: 0,
    }));
  const earlier = await askAll();
  assert.doesNotMatch(JSON.stringify(earlier), /sandbox|url/u);
  assert.ok(earlier.every((explanation) => findKey(explanation, 'colonnade_secret/web/own')));
  // The team's shared value overrides this one.
  const overridden = { ...SECRETS, name: 'colonnade_secret/web/own;env=prod', outline: 'text' };
  await sendOk(teams.admin, 'POST /pillars?force=true', overridden);
  assert.deepEqual(await askAll(), earlier);
});

test('only the masters that list an environment can obtain its value', async () => {
  await sendOk(teams.admin, 'POST /masters', { id: 'm2' });
  await sendOk(teams.admin, 'PUT /masters/m2/minions/other-1', { collections: [] }, IF_ABSENT);
  for (const [name, expected] of [
    ['wide', 2],
    ['wide;env=stage', 1],
  ] as const) {
    await create(name, 'text', { tgt_type: 'root' });
    const { minions } = await sendOk(teams.admin, `GET /pillars/${pids.get(name)}/access`);
    assert.equal(JSON.stringify(minions).match(/can look it up/gu)?.length, expected);
  }
});

test("the secrets that a minion doesn't use take one line", async () => {
  for (let i = 0; i < 21; i++) await create(`bulk/${i}`);
  const unknown = await runCli('explain web-1');
  assert.match(unknown, /Not shown: 28 lookup secrets .* isn't known which/u);
  assert.doesNotMatch(unknown, /bulk/u);

  const minion = { master: 'm1', id: 'web-1' };
  const [use] = await store.getSecretUses([minion]);
  const { clock } = await readClockAndChangedKeys(store);
  const restart = { epoch: String(use?.storeEpoch), lookups: [], is_checked: true };
  const lookups = [{ name: 'url', env: 'base', digest: 'x' }];
  const uses = [{ ...minion, day: '2027-01-08', clock: clock.tick, is_served: true, lookups, restart }];
  await store.recordMinionEvidence({ clock, nowMs: Date.now(), uses });
  const { keys } = await explain('');
  assert.deepEqual(
    keys.map(({ name }) => name),
    [PAY, 'colonnade_secret/url'],
  );
  const all = await explain('lookups=all');
  assert.deepEqual(keys, [findKey(all), findKey(all, 'colonnade_secret/url')]);
  assert.ok(findKey(all, 'colonnade_secret/bulk/7')?.fields);
  assert.match(
    await runCli('explain web-1'),
    /Not shown: 26 lookup secrets that the minion doesn't look up/u,
  );
  assert.match(await runCli('explain web-1 --name colonnade_secret/bulk/7'), /bulk\/7 .*may be looked up/u);
  assert.equal(all.keys.length, 27);

  const wanted = findKey(all, 'colonnade_secret/bulk/7');
  assert.deepEqual((await explain('lookup=bulk/7')).keys, [wanted, ...keys]);
  assert.equal(JSON.parse(await runCli('explain web-1 --name bulk/7 --json')).keys.length, 3);
  assert.match(
    await runCli('explain web-1 --name sandbox'),
    /sandbox fails in base: it has no shared value\s*$/u,
  );
  assert.match(await runCli('explain web-1 --name nothing'), /\(it does not get "nothing"\)\s*$/u);
});

test("a minion's changes can leave out the secrets that it neither looks up nor refers to", async () => {
  const web = { tgt_type: 'collection', collection_id: 'web' };
  const outline = { '!secret-ref': 'colonnade_secret/bulk/3' };
  await sendOk(teams.admin, 'POST /pillars', { ...web, name: 'dsn', outline });
  await sendOk(teams.admin, 'POST /pillars', { ...web, name: 'port', value: 80 });
  for (let i = 0; i < 3; i++) await create(`later/${i}`);
  const listNames = async (query: string) => {
    const names: string[] = [];
    let cursor = '';
    do {
      const page = await sendOk(teams.admin, `GET /masters/m1/minions/web-1/changes?${query}${cursor}`);
      names.push(...(page.items as { name: string }[]).map(({ name }) => name));
      cursor = page.next_cursor ? `&cursor=${page.next_cursor}` : '';
    } while (cursor);
    return names;
  };
  const all = await listNames('limit=500');
  assert.equal(all[0], 'colonnade_secret/later/2');
  // `open` is not hidden, so it is part of the minion's pillar.
  const used = all.filter((name) =>
    /^(?!colonnade_secret\/)|\/(?:pay\/key|url|open|bulk\/3)(?:;|$)/u.test(name),
  );
  assert.deepEqual(used.slice(0, 3), ['port', 'dsn', 'colonnade_secret/bulk/3']);
  assert.ok(used.includes(`${PAY};env=stage`));
  for (const limit of [1, 2, 500]) assert.deepEqual(await listNames(`lookups=used&limit=${limit}`), used);
});

test("a team's list of used changes doesn't depend on the lookup secrets that it may not read", async () => {
  const web = await teams.createMember('web');
  const listChanges = (limit: number) =>
    sendOk(web, `GET /masters/m1/minions/web-1/changes?lookups=used&limit=${limit}`);
  const earlier = [await listChanges(1), await listChanges(500)];
  assert.match(JSON.stringify(earlier), /"dsn"/u);
  assert.doesNotMatch(JSON.stringify(earlier), /m1\.secrets/u);
  await create('pay/key;env=prod');
  assert.deepEqual([await listChanges(1), await listChanges(500)], earlier);
});

test("a team isn't told how many lookup secrets it may not read", async () => {
  const web = await teams.createMember('web');
  const earlier = await explain('', web);
  await create('bulk/another');
  assert.deepEqual({ ...(await explain('', web)), clock: earlier.clock }, earlier);
});
