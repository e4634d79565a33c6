// Runs every command that takes --yes without it, and without a terminal.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { after, test } from 'node:test';
import { getStackEnv, writePrivateFile } from '@colonnade/test-support/cli/harness';
import { runInProcess } from '@colonnade/test-support/cli/in-process';
import { buildStoreEnv, skipWithoutMongo, startTestMongo } from '@colonnade/test-support/mongo';
import { startTestStack } from '@colonnade/test-support/stack';
import { tempDir } from '@colonnade/test-support/temp';
import { MongoClient, ObjectId } from 'mongodb';
import { loadCommands } from '../../packages/cli/src/index.ts';
import { skipWithoutSite } from '../deploy/site.ts';
import { startStoppedHost } from '../deploy/stopped-host.ts';

/** Each line follows the command's name. In it, `$NAME` is an ID from the setup. */
type Row =
  | {
      refuses: readonly string[];
      /** Set if the command asks only when something would be lost. This line loses nothing. */
      allows?: string;
    }
  /** These lines need more than the stack, and have tests of their own below. */
  | { withMongo: readonly string[] }
  | { onHost: readonly string[] }
  | { losesNothing: string };

const ROWS: Readonly<Record<string, Row>> = {
  adopt: { withMongo: ['--from $saltBox', '--store $foreign --by ann'] },
  apply: { losesNothing: 'it applies a commit, and CI needs no --yes' },
  'backup restore': { refuses: ['motd --replace'] },
  'collection delete': { refuses: ['spare'] },
  'collection rule delete': { refuses: ['debian'] },
  'collection rule set': { refuses: ['debian --file rule.yaml'], allows: 'spare --file rule.yaml' },
  'deploy apply': { onHost: ['--file changed/colonnade.yaml'] },
  'deploy recover': { onHost: ['--file empty/colonnade.yaml'] },
  'deploy uninstall': { onHost: ['', '--delete-data'] },
  'events discard': { refuses: ['shop'] },
  import: { refuses: ['change.json', '-'] },
  'inventory delete': { refuses: ['east web-1'] },
  'key destroy': { refuses: ['pillars 1'] },
  'key min-version': { refuses: ['pillars 1'] },
  'master delete': { refuses: ['west'] },
  'master set': { refuses: ['east --env dev', 'east --clear-envs'], allows: 'west --env dev' },
  'master token delete': { refuses: ['east $jti'] },
  'minion add': { losesNothing: 'it only adds memberships' },
  'minion delete': { refuses: ['east web-1'] },
  'minion remove': { refuses: ['east web-1 --collection web', 'east web-* --collection db'] },
  'minion rename': { refuses: ['east web-1 web-9'] },
  'minion set': {
    refuses: ['east web-2 --collection db', 'east web-2'],
    allows: 'east web-3 --collection db --collection web',
  },
  'pillar delete': { refuses: ['motd --base'] },
  'pillar edit': { refuses: ['edited --base'], allows: 'motd --base' },
  'pillar purge': { refuses: ['motd --base'] },
  'pillar purge-history': { refuses: ['motd --base'] },
  'pillar replace': {
    refuses: ['pin --base --value-file rule.yaml'],
    allows: 'word --base --value-file ann.txt',
  },
  'pillar restore': { refuses: ['rotated --base --clock $clock'] },
  'pillar seal': { refuses: ['banner --base', 'app --base --field port'] },
  'pillar set': {
    refuses: ['owners --base --field lead --secret --value-file ann.txt'],
    allows: 'motd --base --value changed',
  },
  'pillar undo': { refuses: ['motd --base'] },
  'pillar unseal': { refuses: ['word --base'] },
  'profile delete': { refuses: ['old'] },
  'proposal acknowledge': { losesNothing: 'it ignores --yes' },
  'proposal apply': { losesNothing: 'it applies a reviewed change, and CI needs no --yes' },
  'proposal approve': { refuses: ['$proposal --profile old'] },
  'proposal close': { losesNothing: 'it ignores --yes' },
  'protection delete': { refuses: ['prod'] },
  pull: { refuses: ['estate --repository main'] },
  'repository delete': { refuses: ['main'] },
  'repository set': { refuses: ['team --env dev'], allows: 'main --collection spare --collection debian' },
  'revocation delete': { refuses: ['0198f2d4-1c57-7b1e-9d6c-0a7c1f0f8a11'] },
  'rule set': {
    refuses: ['base --collection db --collection web --directive a'],
    allows: 'base --collection spare --directive a',
  },
  'schema delete': { refuses: ['motd --base'] },
  'scope restore': { refuses: ['collection:web --at 0'] },
  'secret delete': { refuses: ['kept'] },
  'secret replace': { refuses: ['pin --value-file ann.txt'], allows: 'kept --value-file ann.txt' },
  'secret restore': { refuses: ['rotated --clock $secretClock'] },
  'service delete': { refuses: ['shop'] },
  'service set': { refuses: ['shop --type paid', 'shop --clear-types'], allows: 'billing --type billed' },
  'service unenrol': { refuses: ['shop $enrolment'] },
  'subscription delete': { refuses: ['shop'] },
  'subscription set': {
    refuses: [
      'shop task.*',
      'shop task.* --collection db',
      'shop task.* --clear-scope',
      'shop task.* --clear-webhook',
    ],
    allows: 'billing pillar.*',
  },
  'task delete': { refuses: ['$task'] },
  'technique delete': { refuses: ['motd/1 --repository policies'] },
  'technique reload': { refuses: ['--repository policies'] },
  'technique write': {
    refuses: ['c/motd/1 motd --repository policies'],
    allows: 'c/motd/2 motd --repository policies',
  },
  'template delete': { refuses: ['deploy'] },
  'token delete': { refuses: ['$token'] },
  'retention run': { refuses: [''] },
};

const WEBHOOK = 'http://127.0.0.1:9';
const RULE = { field: 'os.name', op: 'eq', value: 'Debian' };
const inBase = (name: string, value: unknown) => ({ kind: 'pillar', tgt_type: 'root', name, value });
const ESTATE = [
  ...['web', 'db', 'spare', 'prod', 'lab'].map((id) => ({ kind: 'collection', id, name: id })),
  { kind: 'collection', id: 'debian', name: 'debian', rule: RULE },
  inBase('colonnade_secret/kept', 'one'),
  inBase('colonnade_secret/pin', 1234),
  { kind: 'master', id: 'east', envs: ['dev', 'stage'] },
  { kind: 'master', id: 'west' },
  ...['web-1', 'web-2'].map((id) => ({ kind: 'minion', master: 'east', id, collections: ['db', 'web'] })),
  { kind: 'inventory', master: 'east', minion_id: 'web-1', facts: { hostname: 'web-1' } },
  { kind: 'template', id: 'deploy', name: 'Deploy', schema: { type: 'object' } },
  { kind: 'service', id: 'shop', types: [{ type: 'paid' }, { type: 'sent' }] },
  { kind: 'service', id: 'billing', types: [] },
  ...['motd', 'banner'].map((name) => inBase(name, 'hello')),
  inBase('app', { port: 80 }),
  inBase('owners', { lead: 'ann' }),
  ...['pin', 'word'].map((name) => ({ ...inBase(name, 'one'), is_secret: true })),
];
const FILES = {
  'estate.json': JSON.stringify(ESTATE),
  'change.json': JSON.stringify(inBase('motd', 'imported')),
  'rule.yaml': JSON.stringify({ ...RULE, value: 'Fedora' }),
  'schema.yaml': 'type: string',
  'fields.yaml': 'port: 1\npin: !secret one\n',
  'ann.txt': 'ann',
  'colonnade.yaml': 'hosts: [127.0.0.1]',
  'motd/technique.yaml': 'instances: one',
  'motd/init.sls': '{}',
  'policies/techniques/c/motd/1/technique.yaml': 'instances: one',
  'policies/techniques/c/motd/1/init.sls': '{}',
  'policies/techniques/c/motd/1/resource/notes': 'kept',
  'estate/collections/spare.yaml': 'pillars: {unsaved: 1}',
};

const withMongo = { skip: await skipWithoutMongo() };
const onHost = { skip: await skipWithoutSite() };
const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
const SIGN_IN_FILE = path.join(resources.use(await tempDir('sign-in')).path, 'sign-in.json');
writeFileSync(
  SIGN_IN_FILE,
  JSON.stringify({ url: 'https://colonnade.example', teams: { lab: { collections: ['lab'] } } }),
);
const stack = resources.use(
  await startTestStack({ exchangePort: 0, env: { WEBHOOK_ORIGINS: WEBHOOK, SIGN_IN_FILE } }),
);
const dir = resources.use(await tempDir('confirmations')).path;
const { COLONNADE_URL: url, ...credentials } = getStackEnv(stack);
const baseEnv = { PATH: process.env.PATH, HOME: dir, TMPDIR: stack.stack.dir, EDITOR: 'sed -i /pin/d' };
const ids: Record<string, string> = {};

async function run(line: string, expectedCode = 0) {
  const args: string[] = line.replaceAll(/\$(\w+)/gu, (_, name) => ids[name] ?? name).match(/\S+/gu) ?? [];
  const env = args.includes('--profile') ? baseEnv : { ...baseEnv, ...credentials, COLONNADE_URL: url };
  const result = await runInProcess(args, { env, cwd: dir });
  assert.equal(result.code, expectedCode, `${line}\n${result.stdout}${result.stderr}`);
  return result;
}

const runJson = async (line: string, expectedCode = 0) =>
  JSON.parse((await run(`${line} --json`, expectedCode)).stdout);

/** Every write to the store advances its clock, except for those that only erase history. */
async function takeSnapshot() {
  const paths = ['/changes?once=true', `/pillars/${ids.motd}/versions`, `/proposals/${ids.proposal}`];
  const files = readdirSync(dir, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && !entry.parentPath.includes('.git'))
    .map(({ parentPath, name }) => path.join(parentPath, name));
  return {
    api: await Promise.all(paths.map(async (route) => (await stack.api.stream('GET', route)).text())),
    files: Object.fromEntries(files.map((file) => [file, readFileSync(file, 'utf8')])),
  };
}

for (const [name, text] of Object.entries(FILES)) {
  mkdirSync(path.dirname(path.join(dir, name)), { recursive: true });
  writeFileSync(path.join(dir, name), text);
}
execFileSync(
  'sh',
  ['-ec', 'git init -q; git add .; git -c user.name=a -c user.email=a@example.com commit -qm Add'],
  {
    cwd: path.join(dir, 'policies'),
  },
);
await run('import estate.json --yes');
await run(`subscription set shop pillar.* task.* --collection web --webhook ${WEBHOOK}`);
await run('pillar create edited --base --value-file fields.yaml');
ids.clock = String((await runJson('pillar create rotated --base --value-file fields.yaml')).clock);
await run('pillar replace rotated --base --field pin --value-file ann.txt');
ids.secretClock = String((await runJson('secret create rotated --base --value-file ann.txt')).clock);
await run('secret replace rotated --value-file ann.txt');
ids.motd = (await runJson('pillar set motd --base --value again')).pid;
await run('rule set base --collection web --directive a --directive b');
await run('schema set motd --base --schema schema.yaml');
await run('repository create main --collection spare');
await run('repository create team --team lab');
await run('repository trust team --ci plans --may plan');
await run('master token create east');
[ids.jti] = (await runJson('master get east')).token_ids;
await run('service enrol shop');
[ids.enrolment] = (await runJson('service get shop')).enrolment_ids;
ids.task = (await runJson('task create deploy --minion east/web-1')).id;
ids.token = (await runJson('token create lead --role viewer --save lead')).id;
await run(`login --profile old --url ${url} --token-file lead/token`);
await run('protection set prod --collection prod --approver lead');
ids.proposal = (await runJson('pillar create ntp --collection prod --value 1 --propose --reason New', 9)).id;

test('the table has every command that takes --yes', async () => {
  const commands = (await loadCommands()).filter(({ options }) => 'yes' in options);
  assert.deepEqual(Object.keys(ROWS).sort(), commands.map((command) => command.path.join(' ')).sort());
});

for (const [command, row] of Object.entries(ROWS)) {
  if ('refuses' in row)
    test(`${command} refuses, and changes nothing`, async () => {
      const snapshot = await takeSnapshot();
      for (const line of row.refuses) assert.match((await run(`${command} ${line}`, 2)).stderr, /add --yes/u);
      assert.deepEqual(await takeSnapshot(), snapshot);
    });
}

test('the commands that read a MongoDB refuse, and change nothing', withMongo, async () => {
  await using mongo = await startTestMongo();
  const { user, password = '' } = mongo;
  await using client = new MongoClient(mongo.url, user ? { auth: { username: user, password } } : {});
  const account = user
    ? `--user ${user} --password-file ${await writePrivateFile(dir, 'password', password)}`
    : '';
  const saltBox = client.db(mongo.freshDatabase());
  const foreign = client.db(mongo.freshDatabase());
  const _id = new ObjectId();
  const pillar = { name: 'motd', value: 'adopted', is_secret: false, tgt_type: 'root', pillarenv: 'base' };
  const times = { created: new Date(), modified: new Date() };
  await saltBox.collection('minion_collections').insertOne({ _id, slug: 'root', parent_id: null, query: {} });
  await saltBox
    .collection('pillars')
    .insertOne({ ...pillar, ...times, tgt_id: _id, created_by: { sub: 'ann' } });
  await foreign.collection('pillars').insertOne({ ...pillar, tgt_id: 'root', created_by: 'ann' });
  ids.saltBox = buildStoreEnv(mongo, saltBox.databaseName).STORE_URL;
  ids.foreign = buildStoreEnv(mongo, foreign.databaseName).STORE_URL;
  const readState = async () => [await takeSnapshot(), (await foreign.command({ dbHash: 1 })).md5];
  const state = await readState();
  for (const [command, row] of Object.entries(ROWS))
    for (const line of 'withMongo' in row ? row.withMongo : []) {
      assert.match((await run(`${command} ${line} ${account}`, 2)).stderr, /add --yes/u);
      assert.deepEqual(await readState(), state, line);
    }
});

test('the commands for hosts refuse, and change nothing', onHost, async () => {
  await using site = await startStoppedHost();
  const { operator } = site;
  await operator.run(`mkdir changed empty; cp colonnade.yaml empty; cp -a colonnade.yaml secrets changed
echo other >changed/secrets/redis-merger`);
  const readState = async () => [
    await site.listFiles(),
    await operator.run("find secrets changed/secrets -type f ! -name '.*' -exec sha256sum {} + | sort"),
  ];
  const state = await readState();
  for (const [command, row] of Object.entries(ROWS))
    for (const line of 'onHost' in row ? row.onHost : []) {
      const { code, stderr } = await operator.attempt(`colonnade ${command} ${line}`);
      assert.match(stderr, /this would .*add --yes/su);
      assert.equal(code, 2, stderr);
      assert.deepEqual(await readState(), state, `${command} ${line}`);
    }

  await operator.run("echo 'url: https://pillars.example' >>colonnade.yaml");
  await operator.assertRefused(
    'colonnade deploy apply',
    /this would end every workload identity.*add --yes/su,
  );
  assert.deepEqual(await readState(), state);
});

test('a proposal needs no --yes, because it changes nothing yet', async () => {
  await run('minion set east web-2 --propose --reason Retired', 9);
  assert.deepEqual((await runJson('minion get east web-2')).collections, ['db', 'web']);
});

test('subscription set keeps the options that are left out, until they are cleared', async () => {
  const set = async (options: string) => {
    const { scope, webhook } = await runJson(`subscription set shop pillar.* task.* minion.* ${options}`);
    return { scope, webhook };
  };
  const scope = { collections: ['web'], name_prefixes: ['app'] };
  const { webhook } = await runJson('subscription get shop');
  assert.deepEqual(await set(''), { scope: { collections: ['web'] }, webhook });
  assert.deepEqual(await set('--name-prefix app'), { scope, webhook });
  assert.deepEqual(await set('--clear-webhook --yes'), { scope, webhook: undefined });
  assert.deepEqual((await set('--clear-scope --collection db --yes')).scope, { collections: ['db'] });
  assert.deepEqual(await set('--clear-scope --yes'), { scope: undefined, webhook: undefined });
  await run(`subscription set shop task.* --webhook ${WEBHOOK} --clear-webhook --yes`, 2);
});

// The protection would hold the writes below.
test('protection delete continues with --yes', async () => {
  await run('protection delete prod --yes --emergency --reason Done');
  await run('protection get prod', 3);
});

for (const [command, row] of Object.entries(ROWS)) {
  if (!('refuses' in row) || row.allows === undefined) continue;
  test(`${command} needs --yes only for a loss`, async () => {
    await run(`${command} ${row.allows}`);
    const snapshot = await takeSnapshot();
    await run(`${command} ${row.refuses[0]} --yes`);
    assert.notDeepEqual(await takeSnapshot(), snapshot);
  });
}
