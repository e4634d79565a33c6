import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { startChild } from '@colonnade/embedded/servers';
import { createTestAuthority } from '@colonnade/test-support/certificates';
import { findMongod } from '@colonnade/test-support/replica-set';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { MongoClient } from 'mongodb';

const MEMBER_KEY = 'memberkey';
const PASSWORD = 'p@ss:word/1';
const WAIT = { limitMs: 120_000, everyMs: 500 };

export type OutsideMongodb = Awaited<ReturnType<typeof startOutsideMongodb>>;

/** Starts a one-member replica set on the hosts' network, with its own CA and no users. */
export async function startOutsideMongodb(address: string) {
  await using setup = new AsyncDisposableStack();
  const dir = setup.use(await tempDir('outside-mongodb')).path;
  const resolvePath = (name: string) => path.join(dir, name);
  const ca = await createTestAuthority(dir, 'company');
  const { certFile, keyFile } = await ca.issue('db', [`IP:${address}`]);
  await writeFile(resolvePath('server.pem'), [await readFile(certFile), await readFile(keyFile)]);
  await writeFile(resolvePath('member.key'), MEMBER_KEY, { mode: 0o600 });
  const args = [
    '--dbpath',
    dir,
    '--bind_ip',
    address,
    '--replSet',
    'company',
    '--keyFile',
    resolvePath('member.key'),
    '--tlsMode',
    'requireTLS',
    '--tlsCertificateKeyFile',
    resolvePath('server.pem'),
    '--tlsCAFile',
    ca.certFile,
    '--tlsAllowConnectionsWithoutCertificates',
    '--nounixsocket',
    '--wiredTigerCacheSizeGB',
    '0.25',
  ];
  const server = await startChild({ command: await findMongod(), args, logFile: resolvePath('mongod.log') });
  setup.defer(async () => {
    server.signal('SIGKILL');
    await server.exited;
  });

  /** Runs a command as the database's administrator. */
  async function run(database: string, command: object) {
    await using client = new MongoClient(`mongodb://${address}/?directConnection=true&authSource=local`, {
      auth: { username: '__system', password: MEMBER_KEY },
      authMechanism: 'SCRAM-SHA-256',
      tls: true,
      tlsCAFile: ca.certFile,
    });
    return await client.db(database).command(command);
  }

  /** Runs the mongosh commands in a message, and answers their prompts with `password`. */
  async function runPrintedCommands(message: string): Promise<void> {
    const commands = [...message.matchAll(/^ +db\.getSiblingDB\("(\w+)"\)\.runCommand\((.*)\)$/gmu)];
    assert.notEqual(commands.length, 0, message);
    for (const [, database = '', command = ''] of commands)
      await run(database, JSON.parse(command.replace('passwordPrompt()', JSON.stringify(PASSWORD))));
  }

  await waitFor('mongod to start', () => run('admin', { ping: 1 }), WAIT);
  await run('admin', {
    replSetInitiate: { _id: 'company', members: [{ _id: 0, host: `${address}:27017` }] },
  });
  await waitFor('a primary', async () => (await run('admin', { hello: 1 })).isWritablePrimary, WAIT);
  const resources = setup.move();
  return {
    url: `mongodb://${address}/pillars?replicaSet=company`,
    caFile: ca.certFile,
    password: PASSWORD,
    run,
    runPrintedCommands,
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}
