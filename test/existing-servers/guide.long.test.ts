// Follows docs/operate/existing-servers.md.
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import {
  connectBridge,
  createApiClient,
  registerMaster,
  type ServiceProcess,
  startService,
} from '@colonnade/embedded';
import { runCommand } from '@colonnade/embedded/servers';
import { getCliPath, getProgramPath } from '@colonnade/test-support/bundles';
import { buildStoreEnv, skipWithoutMongod } from '@colonnade/test-support/mongo';
import type { NatsUserPermissions } from '@colonnade/test-support/nats-operator';
import { startTestNats } from '@colonnade/test-support/servers';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { SERVICES, waitUntilReady } from '../faults/cluster/replicas.ts';
import { startCompanyMongo, startCompanyNats, startCompanyRedis } from './company-servers.ts';

type Env = Record<string, string>;

const LONG_WAIT = { limitMs: 120_000, everyMs: 500 };

test("Colonnade runs on a company's servers, next to another application", {
  skip: await skipWithoutMongod(),
}, async (t) => {
  await using resources = new AsyncDisposableStack();
  const dir = resources.use(await tempDir('existing')).path;
  const resolvePath = (name: string) => path.join(dir, name);
  const save = (name: string, content: string | Buffer) =>
    writeFile(resolvePath(name), content, { mode: 0o600 });
  const createRunner =
    (program: string) =>
    (line: string, env: Env = {}) =>
      runCommand(process.execPath, [program, ...line.split(' ')], { cwd: dir, env: { HOME: dir, ...env } });
  const provision = createRunner(getProgramPath('provision'));
  const colonnade = createRunner(getCliPath());

  const nats = await startCompanyNats(dir, resources);
  const redis = await startCompanyRedis(dir, resources);
  const mongo = await startCompanyMongo(resources);
  const readShop = () => Promise.all([nats.readShop(), redis.readShop(), mongo.readShop()]);
  const shopBefore = await readShop();

  const permissions: Record<string, NatsUserPermissions> = JSON.parse(await provision('nats-permissions'));
  for (const [user, userPermissions] of Object.entries(permissions))
    await save(`${user}.creds`, nats.issueCreds(user, userPermissions));
  const buildNatsEnv = (user: string): Env => ({
    NATS_URL: nats.url,
    NATS_NKEY_SEED_FILE: resolvePath(`${user}.creds`),
    NATS_CA_FILE: nats.tls.caFile,
    NATS_CERT_FILE: nats.tls.certFile,
    NATS_KEY_FILE: nats.tls.keyFile,
  });
  const provisionStreams = (env: Env) => provision('streams', { ...buildNatsEnv('provisioner'), ...env });

  await t.test('provisioning says what is missing', async () => {
    await assert.rejects(
      provisionStreams({ NATS_CERT_FILE: '', NATS_KEY_FILE: '' }),
      /client certificate.*NATS_CERT_FILE/u,
    );
    await assert.rejects(
      provisionStreams({ NATS_KEY_FILE: '' }),
      /set both NATS_CERT_FILE and NATS_KEY_FILE/u,
    );
    await assert.rejects(
      provisionStreams({ SHARED_FILES_MAX_MIB: '8' }),
      /warning: NATS: max_payload.*nothing was changed.*SHARED_FILES belongs.*max_file is 256 MiB/su,
    );
  });
  await provisionStreams({ AUDIT_MAX_MIB: '64', EVENTS_MAX_MIB: '16' });

  await colonnade('bus exchange --dir nats');
  const configText = await readFile(resolvePath('nats/exchange-accounts.conf'), 'utf8');
  const exchange = resources.use(await startTestNats({ configText }));

  const password = randomBytes(24).toString('hex');
  await save('password', password);
  const acl = await provision('redis-merger-acl', { REDIS_PASSWORD_FILE: resolvePath('password') });
  await redis.addUser(acl.trim().split(' ').slice(1));

  const roles: { createRole: string }[] = JSON.parse(await provision('mongo-roles colonnade'));
  for (const [index, role] of roles.entries()) {
    const createUser = ['pillar-api', 'pillar-merger'][index];
    await mongo.admin.db('colonnade').command(role);
    await mongo.admin.db('colonnade').command({ createUser, pwd: password, roles: [role.createRole] });
  }

  const token = (await provision('admin-token')).trim();
  await save('admin-token', token);
  await save('root-key', randomBytes(32));
  const services: ServiceProcess[] = [];
  for (const name of SERVICES) {
    const env = {
      ...buildNatsEnv(name),
      ...buildStoreEnv({ url: `${mongo.url}&authSource=colonnade`, user: name, password }, 'colonnade'),
      HTTP_HOST: '127.0.0.1',
      REQUEST_BUDGET_MS: '30000',
      BOOTSTRAP_TOKEN_FILE: resolvePath('admin-token'),
      KMS_ROOT_KEY_FILE: resolvePath('root-key'),
      KMS_STATE_DIR: resolvePath('kms'),
      AUDIT_LOG_PATH: resolvePath('audit/audit.log'),
      HOOKS_DIR: resolvePath('hooks.d'),
      HOOKS_STATE_DIR: resolvePath('hooks'),
      EXCHANGE_URL: exchange.url,
      EXCHANGE_KEY_FILE: resolvePath('nats/exchange.key'),
      REDIS_URL: `redis://127.0.0.1:${redis.port}`,
      REDIS_USER: 'pillar-merger',
      REDIS_PASSWORD_FILE: resolvePath('password'),
    };
    const portVariable = name === 'pillar-api' ? 'HTTP_PORT' : 'OPS_PORT';
    services.push(
      resources.use(await startService({ name, env, portVariable, logFile: resolvePath(`${name}.log`) })),
    );
  }
  await waitUntilReady(services);

  const url = services.find(({ name }) => name === 'pillar-api')?.url ?? '';
  const api = createApiClient(url, token);
  const operator = {
    ...Object.fromEntries(
      Object.entries(buildNatsEnv('operator')).map(([name, value]) => [
        `COLONNADE_${name.replace('_SEED', '')}`,
        value,
      ]),
    ),
    COLONNADE_URL: url,
    COLONNADE_TOKEN_FILE: resolvePath('admin-token'),
  };
  const master = await registerMaster(api, 'east', []);
  await redis.addUser([master.redisUser, ...master.redisAclRules]);
  const login = { username: master.redisUser, password: master.redisPassword, token: master.token };
  const bridge = resources.use(
    connectBridge({ host: '127.0.0.1', port: redis.port, master: 'east', ...login }),
  );
  const requestPillar = () => bridge.requestPillar({ minionId: 'web', pillarenv: 'auto' });
  const readPillar = () =>
    waitFor(
      'the pillar',
      async () => {
        const reply = await requestPillar();
        return reply.ok ? (reply.pillar as Record<string, unknown>) : assert.fail(reply.error.message);
      },
      LONG_WAIT,
    );
  const addSecret = (name: string, value: string) =>
    api.call('POST', '/pillars', {
      tgt_type: 'minion',
      master: 'east',
      minion_id: 'web',
      name,
      value,
      is_secret: true,
    });

  await t.test('a master gets a secret, a subscriber gets its event, and the audit log has it', async () => {
    await readPillar();
    await colonnade('service create cmdb --save cmdb', operator);
    await colonnade('subscription set cmdb pillar.*', operator);
    await addSecret('db_password', 'correct horse');
    assert.equal((await readPillar()).db_password, 'correct horse');
    const event = await waitFor(
      'the event',
      () => colonnade('events receive --key-file cmdb/key', operator),
      LONG_WAIT,
    );
    assert.match(event, /pillar\.created/u);
    await waitFor(
      'the record',
      async () => (await readFile(resolvePath('audit/audit.log'), 'utf8')).includes('/pillars'),
      LONG_WAIT,
    );
    assert.match(
      await waitFor('a good status', () => colonnade('status', operator), LONG_WAIT),
      /crypto-kms/u,
    );
  });

  await t.test('large secrets name max_payload as the cause, and arrive once it is raised', async () => {
    const largeValue = 'x'.repeat(210_000);
    for (const name of ['a', 'b', 'c', 'd']) await addSecret(name, largeValue);
    await waitFor(
      'the refusal',
      async () => {
        const reply = await requestPillar();
        assert.ok(!reply.ok);
        assert.match(`${reply.error.code} ${reply.error.message}`, /^too_large .*over NATS's max_payload/u);
        return true;
      },
      LONG_WAIT,
    );
    await nats.restartWith('max_payload: 4MB');
    assert.equal((await readPillar()).d, largeValue);
  });

  assert.deepEqual(await readShop(), shopBefore);
});
