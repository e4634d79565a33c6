// An installation whose Redis the operator runs, behind TLS. Each test continues from the previous one.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { type AddressInfo, connect } from 'node:net';
import { pipeline } from 'node:stream';
import { after, before, describe, test } from 'node:test';
import { createServer } from 'node:tls';
import { runProgram } from '@colonnade/test-support/salt';
import { startTestStack, type TestStack } from '@colonnade/test-support/stack';
import { runInTerminal } from '@colonnade/test-support/terminal';
import { changeRedisUsers } from '../../../packages/embedded/src/redis-users.ts';
import { createOperator, type Operator } from '../../deploy/operator.ts';
import { findSaltSkipReason } from '../full-stack.ts';
import { CREATE_WEB_SECRET, GUARD_ENTRY } from './estate.ts';
import { createMasterRoot, type MasterRoot } from './master-root.ts';

const CONF = 'etc/salt/master.d/colonnade.conf';
const CREATE_CERTIFICATES = `for name in redis wrong; do
  openssl req -x509 -newkey rsa:2048 -nodes -keyout $name.key -out $name.crt -subj /CN=$name -addext subjectAltName=IP:127.0.0.1
done`;

describe('the installer for an installation by hand', { skip: await findSaltSkipReason() }, () => {
  const resources = new AsyncDisposableStack();
  let world: TestStack;
  let operator: Operator;
  let master: MasterRoot;
  let installer: string;
  let port: number;

  async function writeInstaller(ca = 'redis.crt', maxQueue = 10) {
    const options = `{port: ${port}, tls: {ca: ${ca}}, budget_ms: 9000, max_queue: ${maxQueue}}`;
    return JSON.parse(
      await operator.run(`printf '\\357\\273\\277${options}\\r\\n' >options.yaml
colonnade master create north --installer join-north --options options.yaml --json`),
    );
  }
  const assertRefused = (message: RegExp, file = installer) =>
    master.assertRefused(message, file, '--yes', ...master.wheels);
  const revokeTokens = async () => {
    for (const id of JSON.parse(await operator.run('colonnade master get north --json')).token_ids)
      await operator.run(`colonnade master token delete north ${id} --yes`);
  };

  before(async () => {
    world = resources.use(await startTestStack());
    const { api, secrets, redis } = world.stack;
    operator = resources.use(await createOperator());
    installer = operator.resolvePath('join-north');
    await operator.run(
      `echo 'export COLONNADE_URL=${api.url} COLONNADE_TOKEN=${secrets.adminToken}' >cli.env`,
    );
    await operator.run(`${CREATE_CERTIFICATES}\n${CREATE_WEB_SECRET}`);
    const key = await readFile(operator.resolvePath('redis.key'));
    const cert = await readFile(operator.resolvePath('redis.crt'));
    const proxy = createServer({ key, cert }, (socket) =>
      pipeline(socket, connect(redis.port, redis.host), socket, () => {}),
    );
    await once(resources.use(proxy).listen(0, '127.0.0.1'), 'listening');
    ({ port } = proxy.address() as AddressInfo);
    master = resources.use(await createMasterRoot());
  });
  after(() => resources.disposeAsync());

  test('nothing changes until Redis has the printed user', async () => {
    const { users_acl: line } = await writeInstaller();
    await assertRefused(/Redis refused the username and password/u);
    await changeRedisUsers(world.stack.redis, [['SETUSER', ...line.split(' ').slice(1)]]);
  });

  test('a wrong CA, a revoked token, a truncated file or a missing wheel changes nothing', async () => {
    await writeInstaller('wrong.crt');
    await assertRefused(/CERTIFICATE_VERIFY_FAILED/u);
    await writeInstaller();
    await revokeTokens();
    await assertRefused(/token has expired or was revoked/u);
    await writeInstaller();
    await operator.run('head -c -200 join-north >short');
    await assertRefused(/incomplete or damaged/u, operator.resolvePath('short'));
    await master.assertRefused(/pass each file with --wheel/u, installer, '--yes');
  });

  test('a dry run and a "no" change nothing', async () => {
    const original = await master.snapshot();
    assert.match(await master.install(installer, '--dry-run'), /ext_pillar: colonnade \(new\)/u);
    const steps = [{ expect: 'Apply', send: 'n\n' }];
    const { output } = await runInTerminal(['sh', installer, ...master.wheels], {
      env: master.env,
      cwd: '/',
      steps,
    });
    assert.match(output, /Nothing was changed/u);
    assert.deepEqual(await master.snapshot(), original);
  });

  test("an online master gets the redis package with Salt's pip", async () => {
    const env = { ...process.env, ...master.env, PIP_NO_INDEX: '0' };
    const { code, text } = await runProgram('sh', [installer, '--dry-run'], env);
    assert.equal(code, 0, text);
  });

  test('a new minion is served by its grains', async () => {
    const output = await master.install(installer);
    assert.match(output, /^Joined\. Restart salt-master to finish\./mu);
    assert.partialDeepStrictEqual(await master.compilePillar('web-9', { roles: ['web'] }), {
      db_password: 'hunter2',
    });
  });

  test("Salt's own redis package wins over the installer's", async () => {
    await master.shell('cp -r opt/colonnade_salt/vendor own; echo "print(__file__)" >>own/redis/__init__.py');
    const env = { ...master.env, PYTHONPATH: master.resolvePath('own') };
    const { text } = await runProgram('salt-run', ['colonnade.check'], env);
    assert.match(text, /own\/redis\/__init__\.py.*No problems found/su);
  });

  test("an upgrade keeps the user's options and a newer token", async () => {
    const edited = (await master.read(CONF)).replace('9000', '9999  # Slow link');
    await master.write(CONF, edited);
    const { token } = JSON.parse(await operator.run('colonnade master token create north --json'));
    await master.write('etc/salt/colonnade/token', token);
    await master.write('opt/colonnade_salt/lib/obsolete.py', '');
    await writeInstaller('redis.crt', 20);
    assert.match(await master.install(installer), /^Updated\./mu);
    assert.match(await master.read(CONF), /9999 {2}# Slow link.*max_queue: 20/su);
    assert.equal(await master.read('etc/salt/colonnade/token'), token);
    await assert.rejects(master.read('opt/colonnade_salt/lib/obsolete.py'));
  });

  test('an installer with all new credentials replaces only those that need it', async () => {
    await revokeTokens();
    await operator.run('colonnade master create north --installer other --options options.yaml');
    const output = await master.install(operator.resolvePath('other'));
    assert.deepEqual(output.match(/(?<=^ {2}\w+ .*\/)[^/\n]+$/gmu), ['token']);
    assert.doesNotMatch(output, /Restart/u);
  });

  test('a setup by hand is upgraded in place, and gains the guard but no inventories or engine', async () => {
    await master.shell(
      'rm etc/salt/colonnade/installed.json etc/salt/colonnade/inventory-token; mv opt/colonnade_salt opt/ours',
    );
    await master.write(
      CONF,
      `module_dirs: [ROOT/opt/ours]
ext_pillar:
  - colonnade:
      master: north
      port: ${world.stack.redis.port}
      username: master-north
      password_file: ROOT/etc/salt/colonnade/redis-password
      token_file: ROOT/etc/salt/colonnade/token
`,
    );
    const byHand = await master.read(CONF);
    await operator.run(`colonnade master module ${master.resolvePath('opt/ours')}`);
    assert.match(
      (await master.run('sh', master.resolvePath('opt/ours/join'), '--yes')).text,
      /^Updated\. Restart/mu,
    );
    await master.install(installer);
    assert.deepEqual((await master.read(CONF)).split(GUARD_ENTRY), [byHand, '']);
    await assert.rejects(master.read('etc/salt/colonnade/inventory-token'));
    await master.install(installer, '--remove');
    await assert.rejects(master.read(CONF));
  });

  test('--no-config prints lines that work, and reports to a stateful cmd.run', async () => {
    await writeInstaller();
    const output = await master.install(installer, '--no-config');
    assert.match(output, /\n\nchanged=yes comment='[^\n]+'\n$/u);
    await assert.rejects(master.read(CONF));
    await master.write(CONF, /^# Add.*?\n\n/msu.exec(output)?.[0] ?? '');
    assert.partialDeepStrictEqual(await master.compilePillar('web-8', { roles: ['web'] }), {
      db_password: 'hunter2',
    });
    await master.install(installer, '--no-config');
    assert.match(await master.install(installer, '--no-config'), /^changed=no /mu);
  });
});
