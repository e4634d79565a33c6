import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { type TestContext, test } from 'node:test';
import { LIMITS } from '@colonnade/contracts';
import { createBundledCli } from '@colonnade/test-support/cli/harness';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { toPlain, valueFromSaltYaml } from '@colonnade/value';

const skip = skipWithoutPrograms('ssh-keygen');

type Files = Readonly<Record<string, string | Buffer>>;

const ESTATE: Files = {
  'estate/estate.yaml': 'version: 1\n',
  'estate/base.yaml': 'pillars: {motd: hello}',
  'estate/collections/web.yaml': 'pillars: {role: web}',
  'estate/collections/debian.yaml': 'rule: {field: os.name, op: eq, value: Debian}\npillars: {role: debian}',
  'estate/minions/east/web-1.yaml': 'collections: [web]',
};

async function setUpEstate(t: TestContext, files: Files = {}) {
  const cli = await createBundledCli();
  t.after(() => cli[Symbol.asyncDispose]());
  const resolvePath = (file: string) => path.join(cli.dir, file);
  const save = (extraFiles: Files) => {
    for (const [file, text] of Object.entries(extraFiles)) {
      mkdirSync(path.dirname(resolvePath(file)), { recursive: true });
      writeFileSync(resolvePath(file), text, { mode: 0o600 });
    }
  };
  save({ ...ESTATE, ...files });
  const readSls = (id: string) => readFileSync(resolvePath(`pillar/minions/${id}.sls`), 'utf8');
  return {
    at: resolvePath,
    save,
    readSls,
    readPillar: (id: string) => JSON.parse(JSON.stringify(toPlain(valueFromSaltYaml(readSls(id))))),
    minions: () =>
      readdirSync(resolvePath('pillar/minions')).flatMap((file) => /^(.*)\.sls$/u.exec(file)?.[1] ?? []),
    async render(extraArgs = '', expected = 0, run = cli.pipe) {
      const { code, stdout, stderr } = await run(`render estate --out pillar ${extraArgs}`.trim().split(' '));
      assert.equal(code, expected, `${stdout}${stderr}`);
      return `${stdout}${stderr}`;
    },
    cli,
  };
}

test('minions come from the files, --minion or --grains, and what is missing is named', async (t) => {
  const grains =
    '{\r\n"db-1": {"os": "Debian"},\r\n"web-1": {"os": "Debian"},\r\n"a": false, "b": "Minion did not return."}';
  const { render, readPillar, minions, save } = await setUpEstate(t, {
    'estate/envs/dev.yaml': 'pillars: {motd: dev}',
    'grains.json': `\ufeff${grains}`,
  });
  const output = await render();
  assert.match(output, /no grains for web-1, so memberships by rule may be missing: debian\./u);
  assert.match(output, /environments are left out.*: dev\./u);
  assert.deepEqual(readPillar('web-1'), {
    colonnade: { bridge: 'ok', collections: ['web'], master: 'east' },
    motd: 'hello',
    role: 'web',
  });

  assert.match(await render('--grains grains.json'), /Left out, .* no grains for them: a, b\./u);
  assert.deepEqual(
    [minions(), readPillar('db-1').role, readPillar('web-1').role],
    [['db-1', 'web-1'], 'debian', 'web'],
  );
  save({ 'grains.json': Buffer.from('\ufeff{"local": {"id": "box", "os": "Debian"}}', 'utf16le') });
  await render('--grains grains.json --minion box');
  assert.deepEqual([minions(), readPillar('box').role], [['box'], 'debian']);
  await render('--grains grains.json --minion box --collection web');
  assert.equal(readPillar('box').role, 'web');
  await render('--env dev');
  assert.equal(readPillar('web-1').motd, 'dev');
  assert.match(await render('--minion wbe-1'), /rendered as a new minion; did you mean web-1\?/u);
});

test('warnings name the real cause: another master, or grains under another ID', async (t) => {
  const { render, readPillar, cli } = await setUpEstate(t, {
    'estate/minions/west/db-1.yaml': 'pillars: {role: db}',
    'estate/collections/debian.yaml':
      'rule: {all: [{field: os.name, op: eq, value: Debian}, {field: master, op: eq, value: east}]}',
    'east.json': '{"web-1": {"os": "Debian"}}',
    'local.json': '{"local": {"id": "vagrant"}}',
  });
  for (const options of ['--grains east.json', '--minion web-1']) {
    const output = await render(`--master west ${options}`);
    assert.match(output, /a file under the master east: web-1\./u);
    assert.doesNotMatch(output, /did you mean|memberships by rule/u);
  }
  const output = await render('--master east --grains local.json --minion box');
  assert.match(output, /nothing for box, only for vagrant\..*Removed 1 minion .*: web-1\.sls/su);
  await render('--minion db-1');
  assert.equal(readPillar('db-1').role, 'db');
  assert.match(await render('--minion db-1 --minion web-1', 2), /--master: east, west/u);
  const { stderr } = await cli.pipe(['render', '.', '--out', '.pillar']);
  assert.match(stderr, /has no estate\.yaml; did you mean estate\?/u);
});

const INVALID_CASES: readonly (readonly [options: string, files: Files, message: RegExp])[] = [
  ['--collection wbe', {}, /no file defines the collection wbe; did you mean web\?/u],
  ['--master esat', {}, /master esat; did you mean east\?/u],
  ['--env dve', {}, /no pillars in the environment dve/u],
  ['--minion a/b', {}, /contains a slash/u],
  ['--minion web-*', {}, /not a pattern/u],
  ['--out estate/pillar', {}, /must be outside estate/u],
  ['', { 'estate/minions/west/db-1.yaml': 'pillars: {}' }, /--master: east, west\./u],
  ['', { 'estate/PARTIAL.md': '' }, /only part of the estate/u],
  ['', { 'estate/collections/web.yaml': 'parent: web' }, /web\.yaml: parent: the parents form a cycle/u],
  ['', { 'estate/collections/web.yaml': 'parent: linux' }, /no file defines the collection linux/u],
  ['', { 'estate/minions/east/web-1.yaml': 'collections: [wbe]' }, /web-1\.yaml: collections: no file/u],
  ['', { 'estate/base.yaml': 'pillars:\n  a: {b: !generate {type: pin}}' }, /base\.yaml:2: a: b: !generate/u],
  ['', { 'estate/base.yaml': 'pillars: {a: !generate {type: certificate, ca: c}}' }, /needs names/u],
  [
    '',
    { 'estate/estate.yaml': 'moved: [{from: web, to: collection b}]' },
    /estate\.yaml:1: moved.*collection ID/u,
  ],
  ['', { 'estate/base.yaml': 'pillars: {a: !secret b}' }, /must not hold a secret/u],
  ['', { 'estate/base.yaml': 'pillars: {colonnade_merge: {a: recurse}}' }, /one of whole, deep/u],
  ['--grains g', { g: '{\n  "a": {}\n}\n{\n  "b": {}\n}\n' }, /--static was missing/u],
  ['--grains g', { g: 'web-1:\n    ----------\n' }, /is not JSON.*--out=json/u],
  ['--grains g', { g: '{"a": false}' }, /no grains of any minion/u],
  ['--grains g', { g: '{"id": "a", "saltversion": "3008", "dns": {}}' }, /not under its ID/u],
  [
    '--secrets s',
    { s: 'db:wrod: x', 'estate/base.yaml': 'pillars: {db: {word: !secret }}' },
    /no secret at db:wrod; did you mean db:word\?/u,
  ],
  [
    '--secrets s',
    { s: 'word: x', 'estate/base.yaml': 'pillars: {word: !generate {type: password, previous: true}}' },
    /inside it: word:current, word:previous\./u,
  ],
];

test('wrong options and files are refused with their cause, and nothing is written', async (t) => {
  for (const [options, files, message] of INVALID_CASES)
    await t.test(message.source, async (inner) => {
      const { cli, at } = await setUpEstate(inner, files);
      const commandLine = `render estate ${options.includes('--out') ? '' : '--out pillar'} ${options}`;
      const { code, stderr } = await cli.pipe(commandLine.split(' ').filter(Boolean));
      assert.match(stderr, message);
      assert.deepEqual([code, existsSync(at('pillar'))], [2, false]);
    });
});

test('every minion that fails to merge is named, and the previous tree stays', async (t) => {
  const { render, save, minions } = await setUpEstate(t);
  await render();
  save({ 'estate/collections/web.yaml': 'pillars: {site: !ref colonnade:grains:site}' });
  const output = await render('--minion a --minion b --collection web', 7);
  assert.match(output, /^a, b: site: .*colonnade:grains:site; supply its grains with --grains$/mu);
  assert.deepEqual(minions(), ['web-1']);
});

const SECRETS = `pillars:
  colonnade_merge: {nginx: deep}
  nginx: {user: www}
  vault: !secret
  license: !secret
  db:
    port: !secret
    users: [{word: !sealed 0123456789ab}]
    url: !secret-text 'app:\${vault:db:word}@db'
    admin: !generate {type: password, length: 20, previous: true}
    ssh: !generate {type: ssh-key, per: minion}
    tls: !generate {type: certificate, per: minion, ca: internal, names: ['\${colonnade:host}.example', 192.0.2.1, '2001:db8::1']}
hidden:
  unused: !secret
`;
const WITH_SECRETS = {
  'estate/base.yaml': SECRETS,
  'estate/collections/web.yaml': 'pillars: {nginx: !secret }',
};

test('a minion fails if its collections leave no room for a rule that matches', async (t) => {
  const ids = Array.from({ length: LIMITS.collectionsPerMinion }, (_, i) => `c${i}`);
  const { render } = await setUpEstate(t, {
    ...Object.fromEntries(ids.map((id) => [`estate/collections/${id}.yaml`, 'pillars: {}'])),
    'estate/minions/east/web-1.yaml': `collections: [${ids}]`,
    'alma.json': '{"web-1": {"os": "AlmaLinux"}}',
    'debian.json': '{"web-1": {"os": "Debian"}}',
  });
  await render('--grains alma.json');
  assert.match(await render('--grains debian.json', 7), /web-1: .*no room for debian\./u);
});

test('stand-ins are stable, marked and usable', { skip }, async (t) => {
  const { render, readPillar, readSls, save, at, cli } = await setUpEstate(t, WITH_SECRETS);
  const output = await render('--minion web-1 --minion web-2');
  const listedPaths = [...output.matchAll(/^ {2}(\S+) \(/gmu)].map(([, name]) => name);
  assert.deepEqual(listedPaths, ['license', 'nginx', 'vault', 'db:port', 'db:users:0:word']);
  const { db, nginx, license } = readPillar('web-1');
  const otherDb = readPillar('web-2').db;
  const firstSls = readSls('web-1');
  assert.deepEqual(nginx, { user: 'www' });
  assert.match(db.admin.previous, /^STANDIN[a-z0-9]{13}$/u);
  for (const text of [license, db.port, db.url, ...Object.values(db.ssh), ...Object.values(db.tls)])
    assert.match(text, /STANDIN/u);
  assert.deepEqual([otherDb.admin, otherDb.tls.ca], [db.admin, db.tls.ca]);
  assert.ok(otherDb.ssh.public !== db.ssh.public && otherDb.tls.key !== db.tls.key);

  save({ ssh: db.ssh.private, cert: db.tls.cert, ca: db.tls.ca });
  assert.equal(
    execFileSync('ssh-keygen', ['-y', '-f', at('ssh')])
      .toString()
      .trim(),
    db.ssh.public.trim(),
  );
  const checks = [
    '-x509_strict',
    '-purpose',
    'sslserver',
    '-verify_hostname',
    'web-1.example',
    '-verify_ip',
    '2001:db8::1',
  ];
  execFileSync('openssl', ['verify', ...checks, '-CAfile', at('ca'), at('cert')]);
  const cert = new X509Certificate(db.tls.cert);
  assert.ok(cert.checkPrivateKey(createPrivateKey(db.tls.key)) && cert.checkIP('192.0.2.1'));

  await render('', 0, cli.spawn);
  assert.equal(readSls('web-1'), firstSls);
});

test('--secrets supplies values by path or as a nested mapping', async (t) => {
  const secrets =
    'db:port: 5432\r\ndb:users:0:word: one\r\nvault: {db: {word: two}}\r\nnginx:key: three\r\ndb:ssh: {public: four}';
  const { render, readPillar } = await setUpEstate(t, {
    ...WITH_SECRETS,
    'secrets.yaml': `\ufeff${secrets}`,
  });
  const output = await render('--secrets secrets.yaml --json');
  assert.match(output, /"unknown_shapes":\["license"\]/u);
  const { db, nginx } = readPillar('web-1');
  assert.deepEqual(
    [db.port, db.users, db.url, nginx, db.ssh.public],
    [5432, [{ word: 'one' }], 'app:two@db', { user: 'www', key: 'three' }, 'four'],
  );
});

test('COMPATIBILITY only gets a warning', async (t) => {
  const { render, readPillar, cli } = await setUpEstate(t);
  const run = (args: readonly string[]) => cli.pipe(args, { env: { COMPATIBILITY: '0.4' } });
  assert.match(await render('', 0, run), /warning: COMPATIBILITY is gone/u);
  assert.deepEqual(readPillar('web-1').colonnade.collections, ['web']);
});
