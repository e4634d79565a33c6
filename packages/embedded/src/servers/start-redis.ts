import { randomBytes } from 'node:crypto';
import { mkdir, readFile, stat, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { startChild } from './child.ts';
import { freePort } from './free-port.ts';
import { redisAclText, redisConfigText, serverSettings } from './redis-config.ts';
import { type RunningServer, superviseServer, waitReady } from './supervise.ts';
import { type Report, runCommand } from './tools.ts';

export type RedisOptions = {
  /** The program, from `findRedisServer`. */
  binary: string;
  /** For the configuration, the ACL file and the log. */
  dir: string;
  /** Any free one unless given. */
  port?: number;
  /** A path of at most 100 bytes; Redis then listens there too. */
  unixSocket?: string;
  /** Made up unless given. */
  adminPassword?: string;
  /** Lines of an ACL file, `user <name> on #<sha256> ...`, for users known from the start. */
  aclUsers?: readonly string[];
  maxMemoryMb?: number;
  /** More lines of redis.conf. */
  extraConfig?: string;
  /** Told while the server takes long to start. */
  report?: Report;
};

export type RedisServer = RunningServer & {
  /** Without user and password. */
  readonly url: string;
  readonly host: string;
  readonly port: number;
  readonly unixSocket: string | undefined;
  readonly adminUser: string;
  /** A secret: not for logs. */
  readonly adminPassword: string;
};

const adminUser = 'colonnade-admin';
const host = '127.0.0.1';

/**
 * Starts a redis-server fit for the bridge on 127.0.0.1. It ends with this process; a restart keeps the port, and
 * the users that were saved with ACL SAVE.
 * @throws ColonnadeError `unavailable` when it does not start, with the end of its log
 */
export async function startRedis(options: RedisOptions): Promise<RedisServer> {
  const { dir, adminPassword = randomBytes(24).toString('base64url') } = options;
  await mkdir(dir, { recursive: true });
  const acl = redisAclText(adminUser, adminPassword, options.aclUsers ?? []);
  await writeFile(path.join(dir, 'users.acl'), acl, { mode: 0o600 });
  const port = options.port || (await freePort());
  const start = () => launch(options, port);
  const server = superviseServer(await start(), path.join(dir, 'redis.log'), start);
  return Object.defineProperties(server, {
    url: { value: `redis://${host}:${port}`, enumerable: true },
    host: { value: host, enumerable: true },
    port: { value: port, enumerable: true },
    unixSocket: { value: options.unixSocket, enumerable: true },
    adminUser: { value: adminUser, enumerable: true },
    adminPassword: { value: adminPassword },
  }) as RedisServer;
}

async function launch(options: RedisOptions, port: number) {
  const { dir, unixSocket, maxMemoryMb = 256, extraConfig = '' } = options;
  const configFile = path.join(dir, 'redis.conf');
  const aclFile = path.join(dir, 'users.acl');
  const extra = [...serverSettings(await runCommand(options.binary, ['--version'])), extraConfig].join('\n');
  const text = redisConfigText({ dir, aclFile, port, unixSocket, maxMemoryMb, extra });
  await writeFile(configFile, text, { mode: 0o600 });
  const logFile = path.join(dir, 'redis.log');
  const from = await sizeOf(logFile);
  const child = await startChild({ command: options.binary, args: [configFile], logFile });
  await waitReady('redis-server', child, logFile, () => saysReady(logFile, from), options);
  return child;
}

/** Reads Redis' own log. Asking over the network could send the password to another process on that port. */
async function saysReady(logFile: string, from: number): Promise<true | undefined> {
  const text = (await readFile(logFile)).subarray(from).toString();
  return text.includes('Ready to accept connections') ? true : undefined;
}

async function sizeOf(file: string): Promise<number> {
  return await stat(file).then(
    ({ size }) => size,
    () => 0,
  );
}
