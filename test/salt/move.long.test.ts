import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { appendFile, cp, mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { createBundledCli, getStackEnv } from '@colonnade/test-support/cli/harness';
import { isSoakTest } from '@colonnade/test-support/generated-cases';
import { type Salt, type SaltVersion, startSalt } from '@colonnade/test-support/salt';
import { soakTest } from '@colonnade/test-support/soak-test';
import { createEstateWriter, startTestStack, type TestStack } from '@colonnade/test-support/stack';
import { waitFor } from '@colonnade/test-support/wait-for';
import { fromPlain, stringifyOrdered, toPlain } from '@colonnade/value';
import { parse } from 'yaml';
import { findSaltSkipReason } from './full-stack.ts';
import { diffStatesInCi, tryBranchOnMinion } from './render-recipes.ts';
import { checkSshHosts, skipWithoutSshd } from './ssh-hosts.ts';

const version = (/move-(\d+)\.soak/u.exec(process.argv[1] ?? '')?.[1] ?? '3008') as SaltVersion;

/** Grains by minion. These minions run only during a call, so the export finds their grains in the master's cache. */
const MINIONS = {
  'web-1': { os_family: 'Debian' },
  'web-2': { os_family: 'RedHat', site: 'dmz' },
  'db-1': { os_family: 'Debian' },
  'reports-1': { os_family: 'RedHat', roles: ['postgres'] },
};
const RUNNING_MINION = 'mail-1';
const OTHER_SOURCE = { cmd_json: `echo '{"rack": "r7", "place": "unknown"}'` };
const SECRETS = /hash-of-the-operator|password-of-the-shop|opened-by-gpg|only-of-ann|in-the-vault|i\/8AAQ/u;
const ONLY_CIPHERTEXT = /^#!gpg\|yaml\n-----BEGIN PGP MESSAGE-----\n[\w+/=\n]+-----END PGP MESSAGE-----\n$/u;

type Report = {
  summary: string;
  problems?: string[];
  warnings: string[];
  collections: object;
  not_proved: object[];
  secrets: Record<string, string>;
  shared: Record<string, string>;
};

let world: TestStack;
let salt: Salt;
let itemsFromFiles: string;
const highstates = new Map<string, string>();

const resolvePath = (...segments: string[]) => path.join(salt.dir, ...segments);
const readConfig = async (role: string) => JSON.parse(await readFile(resolvePath('etc', role), 'utf8'));
const fetchStored = async (route: string) =>
  stringifyOrdered((await world.api.call('GET', route)).value ?? null);

async function configureMaster(changes: object): Promise<void> {
  await writeFile(
    resolvePath('etc', 'master'),
    JSON.stringify({ ...(await readConfig('master')), ...changes }),
  );
}

/** Runs `salt-call` as a minion with its own key. */
async function callAs(id: string, grains: object, ...args: string[]): Promise<string> {
  const minionConfig = { id, grains, pki_dir: resolvePath(id, 'pki'), cachedir: resolvePath(id, 'cache') };
  await mkdir(resolvePath(id), { recursive: true });
  await writeFile(
    resolvePath(id, 'minion'),
    JSON.stringify({ ...(await readConfig('minion')), ...minionConfig }),
  );
  const { value, text } = await salt.saltCall('-c', resolvePath(id), ...args);
  return JSON.stringify(value) ?? text;
}

/** The pillar that a minion gets when it starts. A template shows it, because Salt 3008 masks `pillar.raw`. */
async function fetchInitialPillar(id: string, grains: object): Promise<string> {
  await writeFile(resolvePath('pillar.jinja'), '#!jinja|json\n{{ pillar | json(sort_keys=False) }}');
  return await callAs(id, grains, 'slsutil.renderer', resolvePath('pillar.jinja'));
}

async function run(command: 'export' | 'compare', ...args: string[]) {
  const token = command === 'export' ? [resolvePath('secrets', 'api')] : [];
  const { code, value, text } = await salt.saltRun(`colonnade.${command}`, ...token, 'workers=2', ...args);
  assert.doesNotMatch(text, SECRETS);
  assert.equal(typeof value, 'object', text);
  return { ...(value as Report), code, text };
}

const runWithKeyring = (program: string, args: string[], input: string | Buffer = '') =>
  execFileSync(program, ['--homedir', resolvePath('etc', 'gpgkeys'), ...args], {
    input,
    stdio: 'pipe',
  }).toString();

const encrypt = (plain: string | Buffer) =>
  JSON.stringify(runWithKeyring('gpg', ['--armor', '--encrypt', '-r', 'master'], plain));

/** The running minion's pillar, as serialized by Python. */
async function readRunningMinionPillar(): Promise<string> {
  const { code, text } = await salt.salt('--out=pprint', 'pillar.items', ...salt.unmask);
  assert.equal(code, 0, text);
  return text.replace(/'colonnade': \{[^}]*\},\s*/u, '');
}

/** Secrets among plain fields, a file that is encrypted as a whole, and types that JSON doesn't have. */
async function addRunningMinionFiles(): Promise<void> {
  const relay = `#!yaml|gpg
relay:
  port: 25
  login: ${encrypt('opened-by-gpg')}
  accounts:
    - {name: ann, word: ${encrypt('only-of-ann')}}
    - {name: bob, word: ${encrypt('bob')}}
  keystore: ${encrypt(Buffer.from('8bff0001', 'hex'))}
redis: {6379: {maxmemory: 1gb}, '6379': text, '!mask': 18446744073709551615}
`;
  await writeFile(resolvePath('pillars', 'relay.sls'), relay);
  const vault = JSON.parse(encrypt('vault: {a: in-the-vault}\nslots: {1: in-the-vault}'));
  await writeFile(resolvePath('pillars', 'vault.sls'), `#!gpg|yaml\n${vault}`);
  await appendFile(resolvePath('pillars', 'top.sls'), "  'mail-*': [relay, vault]\n");
}

/** Gives a minion its own pillar until the result is disposed of. */
async function addTemporaryPillar(
  name: string,
  outline: object,
  minion = RUNNING_MINION,
): Promise<AsyncDisposable> {
  const body = fromPlain({ tgt_type: 'minion', master: 'm1', minion_id: minion, name, outline });
  const { value = null } = await world.api.call('POST', '/pillars?force=true', body);
  const { pid } = toPlain(value) as { pid: string };
  return { [Symbol.asyncDispose]: async () => void (await createEstateWriter(world.api).remove(pid)) };
}

/** Adds ciphertext under harmless names: in an SLS, in an import, under an include's key, and for `decrypt_pillar`. */
async function addEncryptedFiles(): Promise<void> {
  await mkdir(resolvePath('etc', 'gpgkeys'), { mode: 0o700 });
  runWithKeyring('gpg', ['--batch', '--passphrase', '', '--quick-generate-key', 'master', 'future-default']);
  const text = encrypt('opened-by-gpg');
  const files = {
    'licence.sls': `#!yaml|gpg\nlicence: ${text}`,
    'postgres/direct.sls': `#!yaml|gpg\ndirect: ${text}`,
    'values.yaml': `one: ${text}`,
    'postgres/imported.sls': `#!jinja|yaml|gpg\n{% import_yaml 'values.yaml' as all %}\nimported: {{ all | json }}`,
    'postgres/included.sls': "include: [licence: {key: included}]\nplace: {{ pillar['rack'] }}",
    'postgres/late.sls': `late: ${text}`,
  };
  for (const [name, content] of Object.entries(files)) await writeFile(resolvePath('pillars', name), content);
}

/** Adds a state that holds the whole pillar, so that comparing highstates compares pillars too. */
async function addPillarState(): Promise<void> {
  const state = `whole-pillar:
  test.nop:
    - values:
{%- for name in pillar | sort if name != 'colonnade' %}
      - {{ [name, pillar[name]] | json(sort_keys=False) }}
{%- endfor %}
`;
  await writeFile(resolvePath('states', 'whole_pillar.sls'), state);
  await appendFile(resolvePath('states', 'top.sls'), "  '*-*': [whole_pillar]\n");
}

async function start(): Promise<void> {
  world = await startTestStack();
  const { redisUser: username, redisPassword: password, token } = await world.addMaster('m1');
  const { api, redis, secrets } = world.stack;
  salt = await startSalt({
    version,
    install: 'package',
    minion: RUNNING_MINION,
    states: {},
    secrets: { api: secrets.adminToken },
    colonnade: () => ({}),
    masterOptions: {
      ext_pillar: [OTHER_SOURCE],
      ext_pillar_first: true,
      decrypt_pillar: ['late'],
      minion_data_cache: true,
      nodegroups: { databases: 'db-* or G@roles:postgres' },
      colonnade: {
        master: 'm1',
        port: redis.port,
        username,
        password,
        token,
        api_url: api.url,
        budget_ms: 10_000,
      },
    },
  });
  await cp(path.join(import.meta.dirname, 'estate'), salt.dir, { recursive: true });
  await addEncryptedFiles();
  await addPillarState();
  for (const [id, grains] of Object.entries(MINIONS)) {
    highstates.set(id, await callAs(id, grains, 'state.show_highstate'));
    assert.match(highstates.get(id) ?? '', /hash-of-the-operator/u);
  }
}

describe(`migrating a pillar tree from Salt ${version}`, {
  skip: await findSaltSkipReason(),
  timeout: 1_200_000,
}, () => {
  before(start);
  after(async () => {
    if (salt) runWithKeyring('gpgconf', ['--kill', 'gpg-agent']);
    await salt?.stop();
    await world?.[Symbol.asyncDispose]();
  });

  soakTest('a value that cannot be exported stops the import, and the error says what to do', async () => {
    const file = resolvePath('pillars', 'dmz.sls');
    const original = await readFile(file, 'utf8');
    await writeFile(
      file,
      `${original}listen: {80: {rate: .inf}}\nnonce: {{ salt['random.rand_int'](1, 10**15) }}\n`,
    );
    for (const [keep, problem] of [
      ['nothing', /web-2: \S+\/dmz\.sls: listen:80:rate is infinite.*keep=listen/u],
      ['listen', /nonce changes with each rendering/u],
    ] as const) {
      const { code, problems, text } = await run('export', 'cached=True', 'apply=True', `keep=${keep}`);
      assert.match(String(problems), problem, text);
      assert.notEqual(code, 0);
    }
    await writeFile(file, original);
  });

  test('the preview lists a collection for each file, points out secrets, and writes nothing', async () => {
    const sender = await world.api.call('POST', '/tokens', { sub: 'm1-inventories', inventories_of: 'm1' });
    await writeFile(resolvePath('secrets', 'inventory'), (sender.value as { token: string }).token, {
      mode: 0o600,
    });
    const inventories = {
      inventory_grains: ['site'],
      inventory_token_file: resolvePath('secrets', 'inventory'),
      api_token_file: resolvePath('secrets', 'api'),
    };
    await configureMaster({ colonnade: { ...(await readConfig('master')).colonnade, ...inventories } });
    const write = createEstateWriter(world.api);
    const { pid } = await write.pillar({ tgt_type: 'root' }, 'stranger', 'not in the files');
    const { code, text, collections, secrets, warnings, not_proved } = await run(
      'export',
      'cached=True',
      `skip=${RUNNING_MINION}`,
    );
    await write.remove(pid);
    assert.match(String(warnings.at(-1)), /^only Colonnade has these pillars.*: stranger$/u, text);
    assert.match(await fetchStored('/masters/m1/minions'), /"items":\[\]/u);
    assert.equal(code, 0, text);
    assert.deepEqual(Object.keys(collections), [
      'm1.00-merge',
      'm1.00-stop.postgres.included',
      'm1.sls.01-users',
      'm1.sls.01-users.os_family-debian',
      'm1.sls.01-users.os_family-not-debian',
      'm1.sls.02-openssh',
      'm1.sls.03-firewalld',
      'm1.sls.04-nginx',
      'm1.sls.05-dmz',
      'm1.sls.06-postgres.direct',
      'm1.sls.07-postgres.imported',
      'm1.sls.08-postgres.late',
      'm1.sls.09-postgres.server',
      'm1.sls.postgres.included',
      'm1.stop.target.orchestrations',
      'm1.stop.target.postgres.included',
    ]);
    assert.deepEqual(Object.keys(secrets).sort(), [
      'direct',
      'imported',
      'included',
      'late',
      'postgres',
      'users',
    ]);
    assert.ok(warnings.includes('in ext_pillar, put colonnade after: cmd_json'), text);
    assert.deepEqual(not_proved, [
      {
        file: 'postgres/included.sls',
        env: 'base',
        sls: 'postgres.included',
        line: 2,
        reason: 'uses pillar',
      },
    ]);
    assert.match(await fetchStored('/collections'), /"items":\[\]/u);
  });

  test('errors of the runners are reported without a traceback', async () => {
    await writeFile(resolvePath('secrets', 'wrong'), 'wrong', { mode: 0o600 });
    const { code, text } = await salt.saltRun('colonnade.export', resolvePath('secrets', 'wrong'));
    assert.match(text, /answered 401.*the token is wrong/u);
    const missing = await salt.saltRun('colonnade.inventory', `hosts=${resolvePath('missing')}`);
    const { problems, outputter } = missing.value as Report & { outputter: string };
    const cause = `${resolvePath('missing')}: No such file or directory (Salt runs as the user root)`;
    assert.deepEqual(problems, [`COLONNADE_MISCONFIGURED: the hosts= file cannot be read: ${cause}`]);
    // Salt uses the outputter named in the result, unless --out overrides it.
    const unknown = await salt.saltRun('colonnade.explain', 'nobody', `--out=${outputter}`);
    assert.match(unknown.text, /^Colonnade has no minion 'nobody'.*$/mu);
    assert.doesNotMatch(text + missing.text + unknown.text, /Traceback/u);
    assert.deepEqual([code, missing.code, unknown.code], [1, 1, 1]);
  });

  test('a runner names a wrong argument and fails', async () => {
    for (const [line, problem] of [
      ['colonnade.export token aply=True', /unknown argument aply: did you mean apply\?/u],
      ['colonnade.explain', /missing a required argument: 'minion'/u],
      ['colonnade_files.relay requst=1', /unknown argument requst/u],
    ] as const) {
      const { code, text } = await salt.saltRun(...line.split(' '));
      assert.match(text, problem);
      assert.equal(code, 1, text);
    }
  });

  test('the runner sends the inventory of a running minion', async () => {
    const { value, text } = await salt.saltRun('colonnade.inventory', RUNNING_MINION);
    assert.deepEqual(value, { sent: 1 }, text);
    assert.match(await fetchStored(`/masters/m1/minions/${RUNNING_MINION}/inventory`), /"kernel":"Linux"/u);
  });

  test('one command imports, seals the secrets and compares every minion', async () => {
    await addRunningMinionFiles();
    itemsFromFiles = await readRunningMinionPillar();
    const { code, text, summary, secrets, shared } = await run('export', 'apply=True');
    assert.equal(code, 0, text);
    assert.equal(secrets.vault, 'its file is encrypted as a whole');
    assert.match(String(secrets.slots), /number keys.*its keys stay readable/u);
    assert.equal(
      shared['shared/direct'],
      'in collection m1.00-shared, for 5 places: direct, imported:one, included:licence, late, relay:login',
    );
    assert.match(summary, /All 5 minions get the same/u);
    assert.match(text, /rendered 5 of 5 minions/u);
    assert.doesNotMatch(await fetchStored('/explain?master=m1&minion_id=db-1'), SECRETS);
  });

  soakTest('a second export keeps the names of its shared secrets', async () => {
    const { summary, shared, text } = await run(
      'export',
      'cached=True',
      'apply=True',
      'replace_secrets=True',
    );
    assert.match(summary, /All 5 minions get the same/u, text);
    assert.deepEqual(Object.keys(shared), ['shared/direct']);
  });

  test('the comparison finds a value that differs', async () => {
    const write = createEstateWriter(world.api);
    const minionTarget = { tgt_type: 'minion', master: 'm1', minion_id: 'web-1' };
    const { pid } = await write.pillar(minionTarget, 'nginx', { sample_rate: 1n });
    const { code, problems, summary } = await run('compare', 'cached=True');
    if (isSoakTest) {
      await configureMaster({ ext_pillar: [OTHER_SOURCE, { colonnade: {} }] });
      const switched = await run('compare', 'cached=True');
      assert.match(switched.summary, /Minions get Colonnade's values already/u, switched.text);
    }
    await write.remove(pid);
    assert.match(summary, /Do not switch yet/u);
    assert.deepEqual([code, problems], [1, ['web-1: nginx differs at nginx:sample_rate']]);
  });

  test('every highstate is unchanged after the files are removed', async () => {
    await writeFile(resolvePath('pillars', 'top.sls'), '');
    await configureMaster({ ext_pillar: [OTHER_SOURCE, { colonnade: {} }], minion_data_cache: false });
    await salt.restartMaster({ library: true });
    for (const [id, grains] of Object.entries(MINIONS))
      assert.equal(await callAs(id, grains, 'state.show_highstate'), highstates.get(id));
    const { local } = JSON.parse(await fetchInitialPillar('db-1', MINIONS['db-1']));
    const decrypted = [local.direct, local.imported.one, local.included.licence, local.late];
    assert.deepEqual([local.place, ...new Set(decrypted)], ['r7', 'opened-by-gpg']);
  });

  test('pillar.items is unchanged, including its Python types', async () => {
    for (const part of ["b'\\x8b\\xff\\x00\\x01'", "6379: {'maxmemory'", "'!mask': 18446744073709551615"])
      assert.ok(itemsFromFiles.includes(part), itemsFromFiles);
    assert.equal(await readRunningMinionPillar(), itemsFromFiles);
  });

  test('explain masks only the secret fields, and a repeated password is stored once', async () => {
    const { text } = await salt.saltRun('--out=colonnade', 'colonnade.explain', RUNNING_MINION);
    assert.doesNotMatch(text, SECRETS);
    for (const line of [
      'relay = {"port": 25, "login": *******, "accounts": [{"name": "ann", "word": *******}, {"name": "bob", "word": *******}], "keystore": *******}',
      'redis = {6379: {"maxmemory": "1gb"}, "6379": "text", "!mask": 18446744073709551615}',
      'slots = {1: *******}',
      'vault = *******',
    ])
      assert.ok(text.includes(`─ ${line}\n`), text);
    const { value = null } = await world.api.call('POST', '/pillars/search', {});
    assert.equal(stringifyOrdered(value).match(/\{"!secret-ref":"shared\/direct"\}/gu)?.length, 5);
  });

  test('state.apply refuses to run after a forced write breaks a reference', async () => {
    await writeFile(resolvePath('states', 'nothing.sls'), 'nothing: test.nop');
    await using _ = await addTemporaryPillar('broken', { '!ref': 'nowhere' });
    const { text } = await salt.salt('state.apply', 'nothing');
    assert.match(text, /Pillar failed to render.*COLONNADE_BAD_REQUEST/su);
    assert.doesNotMatch(text, /"result"/u);
  });

  test('the minion receives a generated SSH key and a certificate', async () => {
    await world.api.call('POST', '/authorities', { name: 'internal', hosts: ['m1/*'] });
    await using _ = await addTemporaryPillar('made', {
      ssh: { '!generate': { type: 'ssh-key' } },
      tls: { '!generate': { type: 'certificate', per: 'minion', ca: 'internal' } },
    });
    const { value, text } = await salt.salt('pillar.items', ...salt.unmask);
    type GeneratedValues = { ssh: { private: string; public: string }; tls: { key: string; cert: string } };
    const { ssh, tls } =
      (value as Record<string, { made?: GeneratedValues }>)[RUNNING_MINION]?.made ?? assert.fail(text);
    await writeFile(resolvePath('id_ed25519'), ssh.private, { mode: 0o600 });
    const [, derived] = execFileSync('ssh-keygen', ['-y', '-f', resolvePath('id_ed25519')])
      .toString()
      .split(/\s/u);
    assert.equal(ssh.public.split(/\s/u)[1], derived);
    const certificate = new X509Certificate(tls.cert);
    assert.ok(
      certificate.checkHost(RUNNING_MINION) && certificate.checkPrivateKey(createPrivateKey(tls.key)),
    );
  });

  test('on its first request, a new minion gets the same pillar as one with a similar ID and grains', async () => {
    const grains = MINIONS['web-2'];
    const fetchPillar = async (id: string) =>
      (await fetchInitialPillar(id, grains)).replace(/"clock":\d+/u, '');
    const first = await fetchPillar('web-3');
    assert.match(first, /"Port":2222/u);
    assert.equal(first, await fetchPillar('web-2'));
  });

  test("GitLab's job shows which states a pillar change affects", () => diffStatesInCi(version, 'gitlab'));
  soakTest("GitHub's job does too, and a broken state fails it", () => diffStatesInCi(version, 'github'));

  test('a branch is tried on a real minion without its stand-ins', () => tryBranchOnMinion(version, salt));

  test('after render --gpg, a master without Colonnade gives every minion its original pillar', async () => {
    await using cli = await createBundledCli({
      ...getStackEnv(world),
      GNUPGHOME: resolvePath('etc', 'gpgkeys'),
    });
    const runOk = async (line: string, env: Record<string, string> = {}) => {
      const { code, stdout, stderr } = await cli.pipe(line.split(' '), { env });
      assert.equal(code, 0, stderr);
      return stdout;
    };
    const asUser = (user: string) => ({ COLONNADE_TOKEN_FILE: path.join(cli.dir, user, 'token') });
    const render = `render --out ${resolvePath('rendered')} --gpg master`;
    const recipes = {
      word: { '!generate': { type: 'password', previous: true } },
      tls: { '!generate': { type: 'certificate', per: 'minion', ca: 'internal' } },
      site: { '!ref': 'colonnade:grains:site' },
    };
    await using _ = await addTemporaryPillar('made', recipes, 'web-3');
    const showNewMinionHighstate = () =>
      callAs('web-3', MINIONS['web-2'], 'state.show_highstate', 'pillarenv=auto');
    const fromColonnade = await showNewMinionHighstate();
    assert.match(fromColonnade, /BEGIN PRIVATE KEY/u);

    await runOk(
      'token create partial --role viewer --scope secret-reader:collections=m1.00-shared --save partial',
    );
    const refused = await cli.pipe(render.split(' '), { env: asUser('partial') });
    assert.match(`${refused.code} ${refused.stderr}`, /^4 .*secret:reveal for the whole estate/u);
    await runOk('token create leaver --role secret-reader --save leaver');
    assert.match(await runOk(render, asUser('leaver')), /Wrote the pillars of 6 minions of m1 .*flat/su);
    for (const name of await readdir(resolvePath('rendered', 'minions')))
      if (name.endsWith('.sls'))
        assert.match(await readFile(resolvePath('rendered', 'minions', name), 'utf8'), ONLY_CIPHERTEXT);
    await waitFor('the reveals to appear in exposure', async () => {
      const exposed = await runOk('exposure --user leaver');
      return ['vault', 'shared/direct', 'accounts:0:word', 'generated/'].every((part) =>
        exposed.includes(part),
      );
    });

    const manual = await readFile(path.join(import.meta.dirname, '../../docs/salt/leave.md'), 'utf8');
    const [roots = ''] = /pillar_roots:\n.*/u.exec(manual) ?? [];
    await configureMaster({
      ...parse(roots.replace(/\/srv[\w/-]+/u, resolvePath('rendered'))),
      minion_data_cache: true,
    });
    // The newest minion has never left its grains in the master's cache.
    const compared = await run('compare', 'cached=True', 'pillarenv=auto', 'skip=web-3');
    assert.match(compared.summary, /All 5 minions get the same/u, compared.text);

    await configureMaster({ ext_pillar: [OTHER_SOURCE] });
    await salt.restartMaster({ library: false });
    for (const [id, grains] of Object.entries(MINIONS))
      assert.equal(await callAs(id, grains, 'state.show_highstate'), highstates.get(id));
    assert.equal(await showNewMinionHighstate(), fromColonnade);
    assert.equal(await readRunningMinionPillar(), itemsFromFiles);
  });

  test(
    'a new salt-ssh host gets its pillar at once, and an existing one keeps its own',
    { skip: skipWithoutSshd },
    () => checkSshHosts(world, salt.python),
  );
});
