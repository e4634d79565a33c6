import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { appendFileSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import type { TestContext } from 'node:test';
import { promisify } from 'node:util';
import { LIMITS } from '@colonnade/contracts';
import type { TestCli } from '@colonnade/test-support/cli/harness';
import { runAsOnTerminal } from '@colonnade/test-support/cli/in-process';
import { prepareSalt } from '@colonnade/test-support/compile-pillar';
import { createEstateWriter, type TestStack } from '@colonnade/test-support/stack';
import { waitFor } from '@colonnade/test-support/wait-for';
import { parse } from 'yaml';

const MODULE_DIR = path.join(import.meta.dirname, '../../infra/salt/colonnade_salt');
const SCOPE = '--collection north.secrets';
const DB = `colonnade_secret/db ${SCOPE}`;
const ROTATED = 'it\'s "new" #1\n{{ ä }}\n';
/** Every minion claims to be app-1 in its grains. */
const COMPILE = `import json, sys, salt.config, salt.pillar
options = salt.config.master_config('master')
pillars = {id: salt.pillar.Pillar(options, {'id': 'app-1'}, id, 'base').compile_pillar() for id in sys.argv[1:]}
for pillar in pillars.values():
    pillar.pop('colonnade', None)
    pillar['failed'] = bool(pillar.pop('_errors', None))
print(json.dumps(pillars, default=list))`;

function readExamples(page: string, language: string): string[] {
  const text = readFileSync(path.join(import.meta.dirname, '../../docs/salt', page), 'utf8')
    .replaceAll('salt-east', 'north')
    .replace('--pillar-root pillar', '--pillar-root tree')
    .replaceAll('web-1.example', 'app-1')
    .replaceAll(/\\\n +/gu, '');
  return [...text.matchAll(/^```(\w+)\n(.*?)\n```$/gmsu)].flatMap(([, name, code = '']) =>
    name === language ? code : [],
  );
}

/** Follows lookup secrets from their creation to leaving Colonnade. It ends by stopping crypto-kms. */
export async function testLookupSecrets(
  t: TestContext,
  world: TestStack,
  cli: TestCli,
  gpgEnv: { GNUPGHOME: string },
): Promise<void> {
  const resolvePath = (file: string) => path.join(cli.dir, file);
  const save = (file: string, content: string | Buffer) => writeFileSync(resolvePath(file), content);
  const run = async (line: string, { stdin = '', expected = 0 } = {}) => {
    const { code, stdout, stderr } = await cli.pipe(line.split(' '), { env: gpgEnv, stdin });
    assert.equal(code, expected, `${line}\n${stdout}${stderr}`);
    return stdout + stderr;
  };
  const runOnTerminal = async (line: string, typed?: string, env = {}) => {
    const options = { env: { ...cli.env, ...env }, cwd: cli.dir, columns: 400, typed };
    return (await runAsOnTerminal(line.split(' '), options)).output;
  };
  const compile = async (config: object, minions: string[]) => {
    const { python, options } = await prepareSalt(resolvePath('salt'), {
      pillar_roots: { base: [resolvePath('tree')] },
      gpg_keydir: gpgEnv.GNUPGHOME,
      ...config,
    });
    return JSON.parse((await promisify(execFile)(python, ['-c', COMPILE, ...minions], options)).stdout);
  };

  const { redisUser: username, redisPassword: password, token } = await world.addMaster('north');
  const bridge = {
    master: 'north',
    port: world.stack.redis.port,
    username,
    password,
    token,
    bridge_key: world.stack.secrets.bridgeKey?.publicKey,
    budget_ms: 10_000,
  };
  const connected = { module_dirs: [MODULE_DIR], ext_pillar: [{ colonnade: bridge }] };
  const write = createEstateWriter(world.api);
  await write.collection('north.secrets');
  await write.collection('apps');
  await run('collection rule set north.secrets --file -', { stdin: '{field: master, op: eq, value: north}' });
  await write.minion('north', 'app-1', ['apps']);
  await write.minion('north', 'mail-1', []);
  mkdirSync(resolvePath('tree'));
  save('tree/top.sls', "base: {'*': [common, app]}");
  const examples = readExamples('lookups.md', 'text').flatMap((block) => block.split('\n'));
  const getExample = (start: string) =>
    examples.find((line) => line.startsWith(start))?.replace(/^\S+ /u, '') ??
    assert.fail(`no example of ${start}`);
  let served: Record<string, object> = {};

  await t.test("a script's first pillar with the prefix is hidden and encrypted", async () => {
    for (const args of ['inline --value 5', 'hidden --value 5 --hidden', 'piped']) {
      const line = `pillar create colonnade_secret/${args} --base --json`;
      const { code, stdout, stderr } = await cli.pipe(line.split(' '), { stdin: '5' });
      assert.equal(code, 0, stderr);
      const { outline, hidden } = JSON.parse(stdout);
      assert.deepEqual([Object.keys(outline), hidden], [['!sealed'], true]);
      await run(`pillar delete colonnade_secret/${args.split(' ')[0]} --base --yes`);
    }
  });

  await t.test(
    'a new secret is hidden and encrypted without flags, and comes with the line to paste',
    async () => {
      save('word.txt', 'first');
      save('map.json', '{"tiny": 1e-7, "text": "a\\u0085b"}');
      save('bytes', Buffer.from([255, 0, 10]));
      for (const [file, key, args] of [
        ['common', 'db', `${DB} --hidden --secret --value-file word.txt`],
        ['common', 'bytes', `colonnade_secret/it's ${SCOPE} --value-file bytes --as binary`],
        ['common', 'map', `colonnade_secret/map ${SCOPE} --value-file map.json`],
        ['common', 'ssh', `colonnade_secret/ssh ${SCOPE} --generate ssh-key`],
        [
          'app',
          'url',
          `colonnade_secret/url --collection apps --secret-text \${colonnade:minion}:\${colonnade_secret/db}`,
        ],
      ]) {
        const output = await runOnTerminal(`pillar create ${args}`);
        assert.match(output, /Created the secret .*Paste this/su);
        appendFileSync(resolvePath(`tree/${file}.sls`), `${key}:${output.trimEnd().split('\n').at(-1)}\n`);
      }
      const piped = await run('pillar create colonnade_secret/db --minion mail-1 --master north', {
        stdin: 'mine',
      });
      assert.match(piped, /\(hidden\) !sealed/u);
      assert.doesNotMatch(piped, /Paste|warning/u);
      assert.match(
        await run(`pillar create smtp ${SCOPE}`, { stdin: 'x', expected: 7 }),
        /Name it colonnade_secret\/smtp,/u,
      );
      assert.match(
        await run(`pillar replace db ${SCOPE}`, { stdin: 'x', expected: 3 }),
        /did you mean "colonnade_secret\/db"/u,
      );
    },
  );

  await t.test("the manual's commands add, rotate and show a secret", async () => {
    await run(`${getExample('colonnade secret create')} --master north`, { stdin: 'first' });
    await run(getExample('colonnade secret replace'), { stdin: 'second' });
    assert.match(
      await runOnTerminal(getExample('colonnade secret get')),
      /\('mail\/password'\) \| yaml_encode.*!!binary .*base64_encode/su,
    );
  });

  await t.test('render warns of a misspelled master, even if only a rule names the right one', async () => {
    await run('pull rules-only');
    rmSync(resolvePath('rules-only/minions'), { recursive: true });
    const render = (master: string) =>
      run(`render rules-only --out for-${master} --master ${master} --minion app-1`);
    assert.match(await render('nroth'), /warning: .*the master nroth; did you mean north\?/u);
    assert.doesNotMatch(await render('north'), /the master north/u);
  });

  await t.test('one command rotates a secret, and the pasted lines deliver it exactly', async () => {
    await run(`pillar replace ${DB}`, { stdin: ROTATED });
    served = await compile(connected, ['app-1', 'mail-1']);
    assert.partialDeepStrictEqual(served, {
      'app-1': { db: ROTATED, bytes: [255, 0, 10], url: `app-1:${ROTATED}`, failed: false },
      'mail-1': { db: 'mine', map: { tiny: 1e-7, text: 'a\u0085b' }, failed: true },
    });
  });

  await t.test('reports say who may look a secret up, and who does', async () => {
    const showsUsers = async () =>
      /used by 2 of 2 minions: north\/app-1, north\/mail-1/u.test(await runOnTerminal('secret get ssh'));
    await waitFor('the records of use', showsUsers, { limitMs: 45_000, everyMs: 500 });
    assert.match(await runOnTerminal(`pillar get ${DB}`), /used by 1 of 1 minion: north\/app-1\n/u);
    assert.match(await runOnTerminal(`pillar reach ${DB}`), /may be looked up by.*app-1/su);
    assert.match(await run('explain app-1'), /colonnade_secret\/db .*may be looked up by/u);
    assert.match(
      await runOnTerminal('audit list --resource minions/secret'),
      /looked up a secret for minion app-1.*\(db\)/u,
    );
    const exposed: { name: string; tgt_id: string; why: string[] }[] = JSON.parse(
      await run('exposure --minion north/mail-1 --json'),
    ).items;
    assert.deepEqual(
      exposed
        .filter(({ name }) => name === 'colonnade_secret/db')
        .map(({ tgt_id, why }) => `${tgt_id} ${why}`),
      ['north.secrets scope', 'mail-1 scope,looked-up'],
    );
  });

  await t.test('taking a secret from its users needs --force', async () => {
    await write.collection('mail');
    for (const line of [
      'secret delete db --master north --yes',
      'secret move ssh --to-collection mail',
      'secret rename ssh key',
      'collection rule delete north.secrets --yes',
    ])
      assert.match(await run(line, { expected: 5 }), /north\/app-1.*--force/su);
    await run('secret rename ssh key --force');
    await run('secret rename key ssh --force');
    await run(`${getExample('colonnade secret move')} --force`);
  });

  await t.test('CI gets stand-ins from the files, and a plan shows who gains a secret', async () => {
    await run('pull estate');
    save('test-secrets.yaml', 'colonnade_secret/db: 1234');
    await run(`${getExample('colonnade render')} --secrets test-secrets.yaml`);
    const { python } = await prepareSalt(resolvePath('salt'), {});
    save('salt/minion', JSON.stringify({ root_dir: resolvePath('salt'), enable_fqdns_grains: false }));
    mkdirSync(resolvePath('states'));
    save('states/top.sls', "base: {'*': [app]}");
    save(
      'states/app.sls',
      "app: {test.nop: [{% for key in ['db', 'url', 'ssh'] %}{{ {key: pillar.get(key)} | json }},{% endfor %}]}",
    );
    const callSalt = (minion: string) =>
      promisify(execFile)(
        path.join(path.dirname(python), 'salt-call'),
        `-c salt --out json ${getExample('salt-call').replace('app-1', minion)}`.split(' '),
        { cwd: cli.dir },
      );
    const [state] = JSON.parse((await callSalt('app-1')).stdout).local;
    assert.partialDeepStrictEqual(state, { db: 1234, url: 'app-1:1234' });
    assert.match(state.ssh.private, /STANDIN/u);
    await assert.rejects(callSalt('new-1'), /new-1 has no secret url/u);

    save('estate/minions/north/app-2.yaml', 'collections: [apps]\n');
    const { stdout: plan, stderr } = await cli.pipe(['plan', 'estate']);
    assert.match(plan + stderr, /\+ colonnade_secret\/url .*may be looked up by north\/app-2/u);
  });

  await t.test('render gives each minion its own value of a recipe with "per: minion"', async () => {
    save('own.yaml', '!generate {type: password, per: minion}');
    await run(`pillar create colonnade_secret/own ${SCOPE} --value-file own.yaml`);
    save('tree/top.sls', "base: {'*': [common, own, app]}");
    save('tree/own.sls', "own: {{ salt['colonnade.secret']('own') | yaml_encode }}\n");
    served = await waitFor(
      'the values',
      async () => {
        const pillars = await compile(connected, ['app-1', 'mail-1']);
        return pillars['app-1'].own && pillars['mail-1'].own && pillars;
      },
      { limitMs: 45_000 },
    );
    await run('pull with-own');
    for (const [line, out] of [
      ['with-own --minion app-1 --minion mail-1', 'fake'],
      ['--gpg master', 'real'],
    ]) {
      assert.doesNotMatch(await run(`render ${line} --master north --out ${out}`), /colonnade_secret\/own/u);
      const index = JSON.parse(readFileSync(resolvePath(`${out}/colonnade_lookups/index.json`), 'utf8'));
      const files = [index.minions['app-1'], index.minions['mail-1'], index.new_minions].map(
        ([scope]) => index.scopes[scope].own,
      );
      assert.match(String(files), /^secrets\/own\.1\.\w+,secrets\/own\.2\.\w+,$/u);
    }
  });

  await t.test('a secret is found by name in a collection of any size', async () => {
    await write.collection('large');
    const records = Array.from({ length: LIMITS.pageRows }, (_, i) =>
      JSON.stringify({
        kind: 'pillar',
        tgt_type: 'collection',
        collection_id: 'large',
        name: `p${i}`,
        value: 1,
      }),
    );
    save('large.ndjson', records.join('\n'));
    await run('import large.ndjson --yes');
    await run('pillar create colonnade_secret/last --collection large', { stdin: 'x' });
    const { pillars } = JSON.parse(await run('collection get large --json'));
    const listed = new Set(pillars.map(({ name }: { name: string }) => name));
    const unlisted = ['colonnade_secret/last', ...records.map((_, i) => `p${i}`)].find(
      (name) => !listed.has(name),
    );
    await run(`pillar get ${unlisted} --collection large`);
  });

  await t.test('rotating a protected secret needs approval, and the reviewer sees who gets it', async () => {
    await run('token create lead --role viewer --save lead');
    await run('review enable');
    await run('protection set prod --collection apps --approver lead');
    const refused = await cli.pipe(`pillar replace ${DB}`.split(' '), { stdin: 'next' });
    assert.notEqual(refused.code, 0);
    assert.match(refused.stderr, /--propose/u);
    await cli.pipe(`pillar replace ${DB} --propose --reason leak`.split(' '), { stdin: 'next' });
    const [{ id }] = JSON.parse(await run('proposal list --json')).items;
    assert.match(
      await run(`proposal get ${id}`),
      /~ colonnade_secret\/db .*secret changed.*may be looked up by north\/app-1/u,
    );
  });

  await t.test(
    'after leaving, the unchanged tree gives the same pillars, within the same scopes',
    async () => {
      const render = 'render --out left --master north --gpg master';
      await run(render);
      const folder = resolvePath('left/colonnade_lookups');
      for (const file of readdirSync(path.join(folder, 'secrets')))
        assert.match(readFileSync(path.join(folder, 'secrets', file), 'utf8'), /^-----BEGIN PGP MESSAGE/u);
      await run(render);
      const index = path.join(folder, 'index.json');
      writeFileSync(index, `\uFEFF${readFileSync(index, 'utf8')}`);
      await world.stack.kms.kill('SIGKILL');
      const [config = ''] = readExamples('leave.md', 'yaml');
      const left = parse(
        config.replace('/opt/colonnade_salt', MODULE_DIR).replace('/srv/pillar-north', resolvePath('left')),
      );
      const { 'new-1': newMinion, ...existing } = await compile(left, ['app-1', 'mail-1', 'new-1']);
      assert.deepEqual(existing, served);
      assert.deepEqual(
        { ...newMinion, own: 'own' in newMinion },
        { ...served['mail-1'], db: ROTATED, own: false },
      );
      assert.match(await run(render, { expected: 2 }), /index\.json was added or edited/u);
    },
  );
}
