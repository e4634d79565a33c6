// A week of a team's work with the CLI, beside a pillar tree. The admin only sets things up beforehand.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { after, before, test } from 'node:test';
import { SECRET_MASK } from '@colonnade/contracts';
import {
  createBundledCli,
  getStackEnv,
  type TestCli,
  writePrivateFile,
} from '@colonnade/test-support/cli/harness';
import { openShell, type Shell, splitWords } from '@colonnade/test-support/cli/shell';
import { findFreePort } from '@colonnade/test-support/free-port';
import { MOVED_SECRETS, moveSecrets, SAMPLE_TEAMS } from '@colonnade/test-support/pillar-api/teams';
import { ensureVenv, readRequirements } from '@colonnade/test-support/python';
import { startTestStack, type TestStack } from '@colonnade/test-support/stack';
import { waitFor } from '@colonnade/test-support/wait-for';
import { parse } from 'yaml';

/** Each member's team, which is also the name of their group. */
export const MEMBERS = { ann: 'web', ben: 'web', dana: 'db' } as const;
export const MEMBER_ROLES = ['editor', 'secret-reader'];

export type Authenticator = {
  /** The settings under `people`, if the members sign in. */
  people?: object;
  /** Saves the member's credential in the profile that has their name. */
  logIn(name: string, team: string, world: TestStack, cli: TestCli): Promise<void>;
};

type ExplainedKey = { name: string; value: unknown; hidden?: boolean };
type RunOptions = { code?: number; stdin?: string };

const ROOT = path.join(import.meta.dirname, '..', '..');
const ADMIN_SETUP = `collection create linux
collection create monitoring
collection create web --parent linux
collection create web-prod --parent web
collection create db --parent linux
minion set m1 web-1 --collection web-prod
minion set m1 web-2 --collection web
minion set m1 db-1 --collection db
pillar create motd --base --value Welcome
pillar create agent --collection monitoring --value 9100
pillar create ssh_port --collection linux --value 22
pillar create nginx --collection web --value '{"workers": 4, "port": 80}'
pillar create nginx --collection web-prod --value '{"workers": 16, "port": 80}'
pillar create postgres --collection db --value db-plain-value
template create deploy --schema deploy.json
review enable
repository create web --team web
repository create db --team db`;
const FILES = {
  'deploy.json': '{"type": "object", "properties": {"version": {"type": "string"}}}',
  'values.yaml': 'version: "1.4"',
  'schema.yaml': 'properties: {workers: {type: integer, maximum: 64}}',
  'rule.yaml': '{field: os.name, op: eq, value: Debian}',
  'inventory.yaml': 'os: {name: Debian}',
  'import.yaml': '{kind: pillar, tgt_type: collection, collection_id: web-canary, name: extra, value: 1}',
  'grains.json': '{"web-1": {}, "web-2": {}, "web-3": {}}',
  'salt/top.sls': "base: {'*': [nginx]}",
  'salt/nginx.sls': 'nginx: {test.nop: [workers: {{ pillar.nginx.workers }}]}',
};
const HIDDEN_FROM_WEB = ['db-plain-value', 'db-secret-value', 'base-secret', ...Object.values(MOVED_SECRETS)];

/** @param options.mode whether each command runs inside the test's process, or in one of its own */
export function defineTeamWeek(options: {
  mode: 'pipe' | 'spawn';
  startAuthenticator(resources: AsyncDisposableStack, dir: string): Promise<Authenticator>;
}): void {
  const resources = new AsyncDisposableStack();
  const webhook = { url: '', isBroken: true, delivered: 0 };
  let world: TestStack;
  let cli: TestCli;
  let shell: Shell;

  /** Runs a command, checks its exit code, and returns its standard output, followed by standard error if it failed. */
  async function run(env: Record<string, string>, line: string, { code = 0, stdin = '' }: RunOptions = {}) {
    const result = await cli[options.mode](splitWords(line), { env, stdin });
    const output = result.stdout + result.stderr;
    assert.equal(result.code, code, `${line}\n${output}`);
    if (env.COLONNADE_PROFILE === 'ann' || env.COLONNADE_PROFILE === 'ben')
      for (const hidden of HIDDEN_FROM_WEB) assert.ok(!output.includes(hidden), `${line}\n${output}`);
    return code === 0 ? result.stdout : output;
  }
  const runAs = (name: keyof typeof MEMBERS) => (line: string, runOptions?: RunOptions) =>
    run({ COLONNADE_PROFILE: name }, line, runOptions);
  const ann = runAs('ann');
  const ben = runAs('ben');
  const dana = runAs('dana');
  const readJson = async (line: string) => JSON.parse(await ann(`${line} --json`));
  const explain = async (args: string) => {
    const { keys } = await readJson(`explain ${args}`);
    return Object.fromEntries(
      keys.flatMap((key: ExplainedKey) => (key.hidden ? [] : [[key.name, key.value]])),
    );
  };
  const readWorkers = async (collection: string) =>
    Number(await ann(`pillar get nginx --collection ${collection} --field workers --value-only`));
  const approveNewest = async () => {
    const [{ id }] = (await readJson('proposal list')).items;
    await ann(`proposal approve ${id} --yes`, { code: 4 });
    await dana(`proposal approve ${id} --yes`, { code: 3 });
    return await ben(`proposal approve ${id} --apply --yes`);
  };

  before(async () => {
    const requirements = await readRequirements(path.join(ROOT, 'test/salt/requirements-3008.txt'));
    const saltBin = path.dirname(await ensureVenv('salt-3008', requirements));
    cli = resources.use(await createBundledCli({ PATH: `${saltBin}:${process.env.PATH}` }));
    shell = await openShell(cli);
    await mkdir(path.join(cli.dir, 'salt'));
    for (const [name, text] of Object.entries(FILES)) await writeFile(path.join(cli.dir, name), text);

    const receiver = createServer((_request, response) => {
      if (!webhook.isBroken) webhook.delivered += 1;
      response.writeHead(webhook.isBroken ? 500 : 204).end();
    });
    await once(resources.use(receiver).listen(0, '127.0.0.1'), 'listening');
    webhook.url = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}`;

    const { people, logIn } = await options.startAuthenticator(resources, cli.dir);
    const httpPort = await findFreePort();
    const settings = { url: `http://127.0.0.1:${httpPort}`, teams: SAMPLE_TEAMS, people };
    const env = {
      SIGN_IN_FILE: await writePrivateFile(cli.dir, 'sign-in.json', JSON.stringify(settings)),
      ...(people && { OIDC_CLIENT_SECRET_FILE: await writePrivateFile(cli.dir, 'secret', 'client-secret') }),
      WEBHOOK_ORIGINS: webhook.url,
      DELIVERY_ATTEMPTS_S: '1',
    };
    world = resources.use(await startTestStack({ env, httpPort, exchangePort: 0 }));
    await world.addMaster('m1', ['prod']);
    const admin = (line: string, runOptions?: RunOptions) => run(getStackEnv(world), line, runOptions);
    for (const line of ADMIN_SETUP.split('\n')) await admin(line);
    await admin('pillar create license --base --secret', { stdin: 'base-secret' });
    await admin('pillar create db/password --collection db --secret', { stdin: 'db-secret-value' });
    await moveSecrets({ admin: { url: settings.url, token: world.stack.secrets.adminToken } });
    for (const [name, team] of Object.entries(MEMBERS)) await logIn(name, team, world, cli);
    await admin('protection set web-prod --collection web-prod --approver-group web');
  });
  after(() => resources.disposeAsync());

  test('a member changes a value, reads its history and undoes the change', async () => {
    await ann('collection create web-canary --parent web');
    await ann(`pillar create nginx --collection web-canary --value '{"workers": 2, "port": 80}'`);
    await ann('pillar set nginx --collection web-canary --field workers --value 3');
    assert.equal(await readWorkers('web-canary'), 3);
    assert.equal((await readJson('history nginx --collection web-canary')).items.length, 2);
    await ann('pillar undo nginx --collection web-canary --yes');
    assert.equal(await readWorkers('web-canary'), 2);
  });

  test('a member adds a secret, reveals it and refers to it', async () => {
    await ann('pillar create web/key --collection web-canary --secret --hidden', { stdin: 'web-secret' });
    assert.match(await ann('pillar reveal web/key --collection web-canary'), /^web-secret$/mu);
    await ann('pillar create api_key --collection web-canary --secret-ref web/key');
  });

  test('a member adds a host and overrides a value on it', async () => {
    await ann('minion set m1 web-3 --collection web-canary');
    await ann(`minion add m1 'web-3*' --collection monitoring`);
    await ann('pillar create motd --minion web-3 --value Canary');
    const pillar = await explain('web-3');
    assert.deepEqual([pillar.motd, pillar.agent, pillar.ssh_port], ['Canary', 9100, 22]);
  });

  test("a member lists the team's hosts, and those that a pillar reaches", async () => {
    for (const line of ['minion list', 'pillar reach nginx --collection web'])
      assert.deepEqual((await ann(line)).match(/\b(?:web|db)-\d/gu), ['web-1', 'web-2', 'web-3']);
  });

  test('a member proposes a change, and another sees its effects and approves it', async () => {
    const line = 'pillar set nginx --collection web-prod --field workers --value 32';
    await ann(line, { code: 5 });
    await ann(`${line} --propose --reason Traffic`, { code: 9 });
    assert.match(await approveNewest(), /nginx:workers\s+16 -> 32\s+m1\/web-1/u);
    assert.equal(await readWorkers('web-prod'), 32);
  });

  test('a member runs a task', async () => {
    const { id } = await readJson('task create deploy --minion m1/web-2 --values values.yaml');
    await ann(`task state ${id} running`);
    assert.equal((await explain(`web-2 --pillarenv auto,task:${id}`)).version, '1.4');
    await ann(`task state ${id} succeeded`);
  });

  test('a member sets a schema, which is enforced', async () => {
    await ann('schema set nginx --collection web-canary --schema schema.yaml');
    const line = 'pillar set nginx --collection web-canary --field workers --value 65';
    assert.match(await ann(line, { code: 7 }), /breaks a schema/u);
  });

  test('a member pulls, plans, compares states and applies', async () => {
    await ann('pull estate --repository web');
    await shell('git init -q && git add estate salt && git commit -qm Pull');
    const edit = (collection: string, from: number, to: number) =>
      shell(`sed -i 's/workers: ${from}/workers: ${to}/' estate/collections/${collection}.yaml
        git commit -qam 'More workers'`);
    await edit('web-canary', 2, 8);
    assert.match(await ann('plan estate'), /nginx:workers\s+2 -> 8\s+m1\/web-3/u);
    const states = await shell(`'${ROOT}/docs/examples/ci/diff-states.sh' HEAD~ web-2 web-3`);
    assert.deepEqual(states.match(/^[-+] .*/gmu), ['-  "workers": 2', '+  "workers": 8'], states);
    await ann('apply estate');
    assert.equal(await readWorkers('web-canary'), 8);

    await edit('web-prod', 32, 48);
    await ann('apply estate', { code: 9 });
    await approveNewest();
    assert.equal(await readWorkers('web-prod'), 48);
    await shell(`! grep -rF ${HIDDEN_FROM_WEB.map((text) => `-e ${text}`).join(' ')} estate`);
  });

  test('render agrees with explain, apart from the stand-ins for secrets', async () => {
    await ann('render estate --out pillar');
    for (const id of ['web-1', 'web-2', 'web-3']) {
      const text = await readFile(path.join(cli.dir, 'pillar', 'minions', `${id}.sls`), 'utf8');
      const { colonnade: _guard, ...rendered } = parse(text, (_key, value) =>
        typeof value === 'string' && value.includes('STANDIN') ? SECRET_MASK : value,
      );
      assert.deepEqual(rendered, await explain(id));
    }
  });

  test('a member registers a service and redelivers its dead letters', async () => {
    await ann('service create web-shop --type order.placed --save web-shop');
    await ann(`subscription set web-shop 'web-shop:*' --webhook ${webhook.url}`);
    await ann('events publish order.placed {} --key-file web-shop/key');
    const listDead = async () => (await readJson('events dead --subscriber web-shop')).items;
    await waitFor('a dead letter', async () => (await listDead()).length === 1, { limitMs: 60_000 });
    await dana('events replay web-shop', { code: 4 });
    webhook.isBroken = false;
    await ann('events replay web-shop');
    await waitFor('the redelivery', () => webhook.delivered === 1);
    assert.deepEqual(await listDead(), []);
  });

  test('what the manual leaves to admins is refused', async () => {
    for (const line of [
      'token create web-ci --team web --role editor',
      'collection rule set web-canary --file rule.yaml',
      'inventory send m1 web-2 --file inventory.yaml',
      'import import.yaml --dry-run',
      'template create restart --schema deploy.json',
      'health',
    ])
      await ann(line, { code: 4 });
  });

  test("the other team's records, inherited secrets and lookup secrets stay refused", async () => {
    for (const line of [
      'pillar get postgres --collection db',
      'pillar create extra --collection db --value 1',
      'pillar reveal db/password --collection db',
      'pillar create postgres --minion db-1 --master m1 --value 1',
      'pillar create stolen --collection web-canary --secret-ref db/password',
      'pillar reveal license --base',
      'pillar reveal colonnade_secret/web/api_key --collection m1.secrets',
      'explain db-1 --master m1',
      'minion set m1 db-2 --collection web',
      'minion add m1 web-2 --collection db',
      'minion delete m1 db-1 --yes',
      'task create deploy --collection db --values values.yaml',
      'schema set postgres --collection db --schema schema.yaml',
      'pull other --repository db',
      'service create db-ledger',
    ])
      await ann(line, { code: 4 });
    assert.match(await dana('pillar reveal db/password --collection db'), /^db-secret-value$/mu);
    assert.match(await dana('explain db-1'), /db-plain-value/u);
  });
}
