import { execFile } from 'node:child_process';
import { mkdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { promisify } from 'node:util';
import { generateDatabaseName } from '@colonnade/test-support/mongo';
import { startOpenBao } from '@colonnade/test-support/openbao';
import { startReplicaSet } from '@colonnade/test-support/replica-set';
import { startTestRedis } from '@colonnade/test-support/servers';
import { Redis } from 'ioredis';
import { MongoClient } from 'mongodb';
import { createGpgKey } from './gpg.ts';
import { configureVault } from './vault.ts';

const run = promisify(execFile);
const SECRETS = 5;
/** The last Salt release that includes the mongo module. Later releases can run it as a custom module. */
const SALT_WITH_MONGO = 'salt==3007.17';

/** One of Salt's external pillars, set up and ready to query. */
export type PeerModule = {
  /** Entries for the master's `ext_pillar` option, which Salt calls in order. */
  entries: readonly object[];
  is: string;
  /** Extra options for the master's configuration. */
  config?: object;
};

export type PeerModules = AsyncDisposable & {
  peers: Readonly<Record<string, PeerModule>>;
  /** The modules that could not be set up, each with the reason. */
  missing: readonly string[];
};

type Pillars = Readonly<Record<string, unknown>>;
type Setup = (
  resources: AsyncDisposableStack,
  dir: string,
  minion: string,
  pillars: Pillars,
) => Promise<PeerModule>;

/**
 * Sets up Salt's external pillars with the same data in each: files, a command, Redis, MongoDB and Vault. With GPG,
 * five of the values are encrypted. Any module that cannot be set up is reported and skipped.
 * @param python the interpreter in Salt's virtual environment
 */
export async function startPeerModules(
  dir: string,
  minion: string,
  pillars: Pillars,
  python: string,
  report: (text: string) => void,
): Promise<PeerModules> {
  const resources = new AsyncDisposableStack();
  const setups: Readonly<Record<string, Setup>> = {
    stack: setUpStack,
    cmd_json: setUpCommand,
    redis: setUpRedis,
    mongo: (...args) => setUpMongo(...args, python),
    'stack and gpg': setUpGpg,
    vault: setUpVault,
  };
  const peers: Record<string, PeerModule> = {};
  const missing: string[] = [];
  for (const [name, setUp] of Object.entries(setups)) {
    try {
      peers[name] = await setUp(resources, dir, minion, pillars);
    } catch (error) {
      missing.push(`${name}: ${(error as Error).message.split('\n')[0]}`);
      report(`skipping ${missing.at(-1)}`);
    }
  }
  return { peers, missing, [Symbol.asyncDispose]: () => resources.disposeAsync() };
}

const setUpStack: Setup = async (_, dir, __, pillars) => ({
  entries: [{ stack: await writeStack(path.join(dir, 'stack'), pillars) }],
  is: 'stack: five files, nothing decrypted',
});

const setUpCommand: Setup = async (_, dir, __, pillars) => {
  const file = path.join(dir, 'pillars.json');
  await writeFile(file, JSON.stringify(pillars));
  return { entries: [{ cmd_json: `cat ${file}` }], is: 'cmd_json: a program, nothing decrypted' };
};

const setUpRedis: Setup = async (resources, _, minion, pillars) => {
  const server = resources.use(await startTestRedis());
  const { host, port, adminUser: username, adminPassword: password } = server;
  const redis = new Redis({ host, port, username, password });
  // The module does not support user names, so it connects as the default user.
  await redis.call('ACL', 'SETUSER', 'default', 'on', 'nopass', '~*', '&*', '+@all');
  await redis.set(minion, JSON.stringify(pillars));
  redis.disconnect();
  return {
    entries: [{ redis: { function: 'key_json' } }],
    is: 'redis (saltext-redis): one key, nothing decrypted',
    config: { 'redis.host': host, 'redis.port': port },
  };
};

async function setUpMongo(
  resources: AsyncDisposableStack,
  dir: string,
  minion: string,
  pillars: Pillars,
  python: string,
): Promise<PeerModule> {
  const source = path.join(dir, 'salt-3007');
  const pip = ['-m', 'pip', 'download', '--quiet', '--no-deps', '--no-binary', 'salt'];
  await run(python, [...pip, '-d', source, SALT_WITH_MONGO]);
  const unpack =
    'import glob,sys,tarfile; t=tarfile.open(glob.glob(sys.argv[1]+"/salt-*.tar.gz")[0]);' +
    'm=[n for n in t.getnames() if n.endswith("/salt/pillar/mongo.py")][0]; sys.stdout.buffer.write(t.extractfile(m).read())';
  const { stdout } = await run(python, ['-c', unpack, source], { maxBuffer: 2 ** 20 });
  await mkdir(path.join(dir, 'extmods', 'pillar'), { recursive: true });
  await writeFile(path.join(dir, 'extmods', 'pillar', 'mongo.py'), stdout);
  const mongo = resources.use(await startReplicaSet({ members: 1 }));
  const client = await MongoClient.connect(mongo.url);
  const database = generateDatabaseName();
  await client
    .db(database)
    .collection<{ _id: string }>('pillar')
    .insertOne({ _id: minion, ...pillars });
  await client.close();
  const { hostname, port } = new URL(mongo.url);
  return {
    entries: [{ mongo: { collection: 'pillar', id_field: '_id' } }],
    is: 'mongo (from Salt 3007): one document, nothing decrypted',
    config: { 'mongo.host': hostname, 'mongo.port': Number(port), 'mongo.db': database },
  };
}

const setUpGpg: Setup = async (resources, dir, _, pillars) => {
  const home = path.join(dir, 'gpg');
  const secret = await resources.use(await createGpgKey(home)).encrypt('secret number 1');
  const sealed = Object.entries(pillars).map(([name, value], i) => [name, i < SECRETS ? secret : value]);
  return {
    entries: [
      { stack: await writeStack(path.join(dir, 'gpg-stack'), Object.fromEntries(sealed)) },
      { gpg: true },
    ],
    is: 'stack and gpg: five files, five secrets decrypted',
    config: { gpg_keydir: home },
  };
};

const setUpVault: Setup = async (resources, dir, _, pillars) => {
  const bao = resources.use(await startOpenBao());
  await bao.call('secret/data/salt', { data: pillars });
  return {
    entries: [{ vault: 'secret/salt' }],
    is: 'vault (saltext-vault): one read from OpenBao, with a cached token',
    config: await configureVault(bao, dir),
  };
};

async function writeStack(dir: string, pillars: Pillars): Promise<string> {
  await mkdir(dir);
  const scopes = ['root', 'site', 'rack', 'role', 'minion'];
  const pillarsPerScope = Math.ceil(Object.keys(pillars).length / scopes.length);
  for (const [index, scope] of scopes.entries()) {
    const scopePillars = Object.fromEntries(
      Object.entries(pillars).slice(index * pillarsPerScope, (index + 1) * pillarsPerScope),
    );
    await writeFile(path.join(dir, `${scope}.yml`), JSON.stringify(scopePillars));
  }
  const file = path.join(dir, 'stack.cfg');
  await writeFile(file, scopes.map((scope) => `${scope}.yml\n`).join(''));
  return file;
}
