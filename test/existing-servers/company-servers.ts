// A company's servers, with hand-written configuration and with the data of a shop on each.
import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import {
  createRestartableServer,
  getValkeyCommandLogSettings,
  runCommand,
  startChild,
} from '@colonnade/embedded/servers';
import { createTestAuthority } from '@colonnade/test-support/certificates';
import { findFreePort } from '@colonnade/test-support/free-port';
import { createNatsOperator } from '@colonnade/test-support/nats-operator';
import { startReplicaSet } from '@colonnade/test-support/replica-set';
import { findTestServer, startTestNats } from '@colonnade/test-support/servers';
import { waitFor } from '@colonnade/test-support/wait-for';
import { jetstreamManager } from '@nats-io/jetstream';
import { connect, credsAuthenticator } from '@nats-io/transport-node';
import { Redis } from 'ioredis';
import { MongoClient } from 'mongodb';

/** Starts NATS in operator mode, with client certificates, account limits and the default max_payload. */
export async function startCompanyNats(dir: string, resources: AsyncDisposableStack) {
  const ca = await createTestAuthority(dir, 'company');
  const serverCert = await ca.issue('nats');
  const client = await ca.issue('client');
  const operator = createNatsOperator({ disk_storage: 256 * 1024 ** 2, streams: 12, consumer: 3 });
  const configText = `${operator.configText}
max_control_line: 16384
tls { cert_file: "${serverCert.certFile}", key_file: "${serverCert.keyFile}", ca_file: "${ca.certFile}", verify: true, timeout: 30 }
`;
  const server = resources.use(await startTestNats({ configText }));
  const url = `tls://localhost:${server.port}`;
  const tls = { caFile: ca.certFile, ...client };
  const authenticator = credsAuthenticator(Buffer.from(operator.issueCreds('shop')));
  async function asShop<T>(work: (shop: Awaited<ReturnType<typeof jetstreamManager>>) => Promise<T>) {
    await using connection = await connect({ servers: url, tls, authenticator });
    return await work(await jetstreamManager(connection));
  }
  // Colonnade has an optional stream with the second name.
  const names = ['ORDERS', 'SHARED_FILES'];
  await asShop(async (shop) => {
    for (const name of names) {
      await shop.streams.add({ name, subjects: [`shop.${name}`], max_bytes: 1024 ** 2 });
      await shop.jetstream().publish(`shop.${name}`, 'an order');
    }
  });
  return {
    url,
    tls,
    issueCreds: operator.issueCreds,
    async restartWith(line: string): Promise<void> {
      await writeFile(path.join(path.dirname(server.logFile), 'nats.conf'), `${configText}${line}\n`);
      await server.restart();
    },
    readShop: () =>
      asShop(async ({ streams }) =>
        (await Promise.all(names.map((name) => streams.info(name)))).map(({ config, state }) => ({
          config,
          state,
        })),
      ),
  };
}

export async function startCompanyRedis(dir: string, resources: AsyncDisposableStack) {
  const { path: command } = await findTestServer('redis');
  const port = await findFreePort();
  const file = path.join(dir, 'redis.conf');
  const logFile = path.join(dir, 'redis.log');
  await writeFile(
    file,
    `bind 127.0.0.1
port ${port}
dir "${dir}"
requirepass company
save ""
crash-log-enabled no
crash-memcheck-enabled no
slowlog-log-slower-than -1
${getValkeyCommandLogSettings(await runCommand(command, ['--version'])).join('\n')}
`,
  );
  const start = () => startChild({ command, args: [file], logFile });
  resources.use(createRestartableServer(await start(), logFile, start));
  await waitFor('Redis', async () => (await readFile(logFile, 'utf8')).includes('Ready to accept'));
  const admin = resources.adopt(new Redis({ host: '127.0.0.1', port, password: 'company' }), (client) =>
    client.disconnect(),
  );
  await admin.hset('shop:cart', 'total', '42');
  await admin.function(
    'LOAD',
    "#!lua name=shop\nredis.register_function('shop_total', function() return 42 end)",
  );
  return {
    port,
    addUser: (nameAndRules: readonly string[]) => admin.call('ACL', 'SETUSER', ...nameAndRules),
    readShop: () =>
      Promise.all([admin.hgetall('shop:cart'), admin.ttl('shop:cart'), admin.fcall('shop_total', 0)]),
  };
}

export async function startCompanyMongo(resources: AsyncDisposableStack) {
  const { url } = resources.use(await startReplicaSet({ members: 1, auth: () => true }));
  await using bootstrapClient = new MongoClient(url);
  await bootstrapClient.db('admin').command({ createUser: 'dba', pwd: 'company', roles: ['root'] });
  const admin = resources.use(new MongoClient(url, { auth: { username: 'dba', password: 'company' } }));
  const pillars = admin.db('shop').collection('pillars');
  await pillars.insertOne({ material: 'marble', price: 42 });
  return {
    url,
    admin,
    readShop: () =>
      Promise.all([
        pillars.find().toArray(),
        pillars.indexes(),
        admin.db('shop').listCollections().toArray(),
      ]),
  };
}
