import { randomBytes } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { mkdir, readFile, stat, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import {
  createRestartableServer,
  findOnPath,
  type RunningServer,
  startChild,
  waitUntilReady,
} from '@colonnade/embedded/servers';
import { MongoClient } from 'mongodb';
import { installFromConda } from './conda.ts';
import { findFreePort } from './free-port.ts';
import { isSoakTest } from './generated-cases.ts';
import { tempDir } from './temp.ts';
import { waitFor } from './wait-for.ts';

type Build = 'mongodb7' | 'mongodb8';

/** conda-forge's builds of MongoDB 8 use ten times as much CPU per write, which only the soak run can afford. */
const DEFAULT_BUILD: Build = isSoakTest ? 'mongodb8' : 'mongodb7';

export type ReplicaSetOptions = {
  /** The conda-forge build to use if there is no `mongod` on the PATH. */
  build?: Build;
  /** The number of servers. Defaults to three. */
  members?: number;
  /** How long members wait for a silent primary before electing another. Defaults to MongoDB's ten seconds. */
  electionTimeoutMs?: number;
  /** Each server's cache size. Defaults to MongoDB's minimum of 0.25 GiB. */
  cacheGib?: number;
  /** PEM files. If set, the servers accept only TLS. With `clientFile`, they require a certificate such as that one. */
  tls?: { certFile: string; keyFile: string; caFile: string; clientFile?: string };
  /** Makes the last member an arbiter. */
  hasArbiter?: boolean;
  /** Returns the `host:port` under which the set lists a member, such as a proxy's. Defaults to the member's own. */
  advertise?: (port: number) => Promise<string>;
  /** More arguments for `mongod`. */
  flags?: readonly string[];
  /** The data folder. Defaults to a temporary one. */
  root?: string | undefined;
  /** Whether to require authentication. Called again at each start. */
  auth?: () => boolean;
};

export type ReplicaSetMember = RunningServer & {
  /** A URL that connects directly to this member, whatever its role. */
  readonly url: string;
  readonly dir: string;
};

export type ReplicaSet = AsyncDisposable & {
  /** A URL that lists all members. */
  readonly url: string;
  /** A member's `restart` returns once it is serving again. */
  readonly members: readonly ReplicaSetMember[];
  /** Returns the member that accepts writes, waiting for any election in progress. */
  waitForPrimary(): Promise<ReplicaSetMember>;
};

type LaunchOptions = ReplicaSetOptions & {
  program: string;
  dir: string;
  port: number;
  isSoleMember: boolean;
};

const NAME = 'colonnade';
const START_TIMEOUT_MS = 120_000;
const WAIT = { limitMs: START_TIMEOUT_MS, everyMs: 150 };

/**
 * Finds `mongod` on the PATH, or installs it from conda-forge.
 * @throws Error that explains how to get it
 */
export async function findMongod(build: Build = DEFAULT_BUILD): Promise<string> {
  const [installed] = findOnPath('mongod', process.env);
  return installed ?? path.join(await installFromConda(build), 'mongod');
}

/**
 * Starts a MongoDB replica set on 127.0.0.1 with free ports and fresh data. Its members can be killed, stopped and
 * restarted individually, and they exit with this process.
 */
export async function startReplicaSet(options: ReplicaSetOptions = {}): Promise<ReplicaSet> {
  const program = await findMongod(options.build);
  await using startup = new AsyncDisposableStack();
  const root = options.root ?? startup.use(await tempDir('mongo')).path;
  await writeFile(path.join(root, 'member.key'), randomBytes(48).toString('base64'), { mode: 0o600 });
  const numbers = Array.from({ length: options.members ?? 3 }, (_, number) => String(number));
  const isSoleMember = numbers.length === 1;
  const members = await Promise.all(
    numbers.map(async (number) => {
      const dir = path.join(root, number);
      await mkdir(dir);
      return startup.use(
        await startMember({ ...options, program, dir, port: await findFreePort(), isSoleMember }),
      );
    }),
  );
  const hosts = await Promise.all(
    members.map(({ url }) => options.advertise?.(Number(new URL(url).port)) ?? new URL(url).host),
  );
  await initiate(members, hosts, options);
  const resources = startup.move();
  return {
    url: `mongodb://${hosts.join(',')}/?replicaSet=${NAME}${options.tls ? '&tls=true' : ''}`,
    members,
    waitForPrimary: () => waitForPrimary(members, options),
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}

async function startMember(launch: LaunchOptions): Promise<ReplicaSetMember> {
  const url = `mongodb://127.0.0.1:${launch.port}/?directConnection=true${launch.tls ? '&tls=true' : ''}`;
  const logFile = path.join(launch.dir, 'mongod.log');
  const server = createRestartableServer(await startProcess(launch, logFile), logFile, async () => {
    const child = await startProcess(launch, logFile);
    // A lone member is briefly a secondary before it elects itself.
    const roles: readonly Role[] = launch.isSoleMember ? ['primary'] : ['primary', 'secondary'];
    await waitFor(`${url} to serve`, async () => roles.includes(await fetchRole(url, launch)), WAIT);
    return child;
  });
  return Object.defineProperties(server, {
    url: { value: url, enumerable: true },
    dir: { value: launch.dir, enumerable: true },
  }) as ReplicaSetMember;
}

async function startProcess(launch: LaunchOptions, logFile: string) {
  const logOffset = (await stat(logFile).catch(() => undefined))?.size ?? 0;
  const args = [...(await prepareFlags(launch)), ...(launch.flags ?? [])];
  const child = await startChild({ command: launch.program, args, logFile });
  // Check the server's own log, because another process could be listening on the port.
  const isReady = async () =>
    (await text(createReadStream(logFile, { start: logOffset }))).includes('"Waiting for connections"')
      ? true
      : undefined;
  await waitUntilReady('mongod', child, logFile, isReady, { limitMs: START_TIMEOUT_MS });
  return child;
}

async function prepareFlags({ dir, port, tls, auth, cacheGib = 0.25 }: LaunchOptions): Promise<string[]> {
  const flags = ['--dbpath', dir, '--bind_ip', '127.0.0.1', '--port', String(port), '--replSet', NAME];
  // Keep the servers small, because several of them share a machine with few cores.
  flags.push('--wiredTigerCacheSizeGB', String(cacheGib), '--oplogSize', '990');
  flags.push('--setParameter', 'diagnosticDataCollectionEnabled=false');
  // By default a member waits 15 s after SIGTERM, and would be killed before it shuts down.
  flags.push('--setParameter', 'shutdownTimeoutMillisForSignaledShutdown=500');
  if (auth?.()) flags.push('--auth', '--keyFile', path.join(dir, '..', 'member.key'));
  if (tls) {
    const pemFile = path.join(dir, 'server.pem');
    const pemBlocks = [await readFile(tls.certFile, 'utf8'), await readFile(tls.keyFile, 'utf8')];
    await writeFile(pemFile, pemBlocks.join('\n'), { mode: 0o600 });
    flags.push('--tlsMode', 'requireTLS', '--tlsCertificateKeyFile', pemFile, '--tlsCAFile', tls.caFile);
    if (!tls.clientFile) flags.push('--tlsAllowConnectionsWithoutCertificates');
  }
  return flags;
}

/** Initiates a replica set from fresh members, and waits until all of them are serving. */
async function initiate(
  members: readonly ReplicaSetMember[],
  hosts: readonly string[],
  options: ReplicaSetOptions,
): Promise<void> {
  const [first] = members as [ReplicaSetMember];
  const config = {
    _id: NAME,
    members: hosts.map((host, _id) => ({
      _id,
      host,
      arbiterOnly: options.hasArbiter === true && _id === members.length - 1,
    })),
    // Disable chaining: a member that replicates from one that a test has stopped would be slow to switch to the
    // primary.
    settings: { electionTimeoutMillis: options.electionTimeoutMs ?? 10_000, chainingAllowed: false },
  };
  const ALREADY_INITIALIZED = 23;
  const isInitiated = () =>
    runAdminCommand(first.url, options, { replSetInitiate: config }).catch((error) => {
      if (error.code !== ALREADY_INITIALIZED) throw error;
      return true;
    });
  await waitFor('the replica set to be initiated', isInitiated, WAIT);
  const isServing = async ({ url }: ReplicaSetMember) => (await fetchRole(url, options)) !== 'none';
  await waitFor(
    'the replica set to elect a primary',
    async () => {
      if ((await fetchRole(first.url, options)) === 'primary') return true;
      // Force an election now instead of waiting for the election timeout.
      await runAdminCommand(first.url, options, { replSetStepUp: 1 }).catch(() => undefined);
      return (await Promise.all(members.map(({ url }) => fetchRole(url, options)))).includes('primary');
    },
    WAIT,
  );
  await waitFor(
    'all members to serve',
    async () => (await Promise.all(members.map(isServing))).every(Boolean),
    WAIT,
  );
}

function waitForPrimary(
  members: readonly ReplicaSetMember[],
  options: ReplicaSetOptions,
): Promise<ReplicaSetMember> {
  return waitFor(
    'a primary',
    async () => {
      // A killed member refuses the connection, and a suspended one never responds.
      const roles = await Promise.all(members.map(({ url }) => fetchRole(url, options)));
      return members[roles.indexOf('primary')];
    },
    WAIT,
  );
}

type Role = 'primary' | 'secondary' | 'arbiter' | 'none';

async function fetchRole(url: string, options: Pick<ReplicaSetOptions, 'tls'>): Promise<Role> {
  const hello = await runAdminCommand(url, options, { hello: 1 }).catch(() => undefined);
  if (hello?.isWritablePrimary) return 'primary';
  if (hello?.arbiterOnly) return 'arbiter';
  return hello?.secondary ? 'secondary' : 'none';
}

async function runAdminCommand(url: string, { tls }: Pick<ReplicaSetOptions, 'tls'>, command: object) {
  const limits = { serverSelectionTimeoutMS: 2000, connectTimeoutMS: 2000, socketTimeoutMS: 30_000 };
  await using client = new MongoClient(url, {
    ...limits,
    ...(tls ? { tlsCAFile: tls.caFile } : {}),
    ...(tls?.clientFile && { tlsCertificateKeyFile: tls.clientFile }),
  });
  return await client.db('admin').command(command);
}
