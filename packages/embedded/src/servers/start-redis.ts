import { randomBytes } from 'node:crypto';
import { mkdir, readFile, stat, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { startChild } from './child.ts';
import { findFreePort } from './free-port.ts';
import { getValkeyCommandLogSettings, renderRedisAcl, renderRedisConfig } from './redis-config.ts';
import { createRestartableServer, type RunningServer, waitUntilReady } from './supervise.ts';
import { type ReportProgress, runCommand } from './tools.ts';

export type RedisOptions = {
  /** The path returned by `findRedisServer`. */
  binary: string;
  /** The folder for the configuration, the ACL file and the log. */
  dir: string;
  /** Defaults to any free port. */
  port?: number;
  /** An additional socket for Redis to listen on. The path is limited to 100 bytes. */
  unixSocket?: string;
  /** Defaults to a random password. */
  adminPassword?: string;
  /** The initial users, as ACL file lines: `user <name> on #<sha256> ...`. */
  aclUsers?: readonly string[];
  maxMemoryMb?: number;
  /** Extra lines for redis.conf. */
  extraConfig?: string;
  /** Receives progress messages if the server is slow to start. */
  report?: ReportProgress;
};

export type RedisServer = RunningServer & {
  /** The URL does not include credentials. */
  readonly url: string;
  readonly host: string;
  readonly port: number;
  readonly unixSocket: string | undefined;
  readonly adminUser: string;
  /** Never log this value. */
  readonly adminPassword: string;
};

const adminUser = 'colonnade-admin';
const host = '127.0.0.1';

/**
 * Starts a redis-server configured for the bridge on 127.0.0.1. It exits with this process. A restart keeps the port
 * and any users saved with ACL SAVE.
 * @throws ColonnadeError `unavailable` with the end of the log if it fails to start
 */
export async function startRedis(options: RedisOptions): Promise<RedisServer> {
  const { dir, adminPassword = randomBytes(24).toString('base64url') } = options;
  await mkdir(dir, { recursive: true });
  const acl = renderRedisAcl(adminUser, adminPassword, options.aclUsers ?? []);
  await writeFile(path.join(dir, 'users.acl'), acl, { mode: 0o600 });
  const port = options.port || (await findFreePort());
  const start = () => launch(options, port);
  const server = createRestartableServer(await start(), path.join(dir, 'redis.log'), start);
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
  const extra = [
    ...getValkeyCommandLogSettings(await runCommand(options.binary, ['--version'])),
    extraConfig,
  ].join('\n');
  const text = renderRedisConfig({ dir, aclFile, port, unixSocket, maxMemoryMb, extra });
  await writeFile(configFile, text, { mode: 0o600 });
  const logFile = path.join(dir, 'redis.log');
  const logOffset = await readFileSize(logFile);
  const child = await startChild({ command: options.binary, args: [configFile], logFile });
  await waitUntilReady('redis-server', child, logFile, () => hasLoggedReady(logFile, logOffset), options);
  return child;
}

/** Checks Redis's log, because a network probe could send the password to another process on that port. */
async function hasLoggedReady(logFile: string, logOffset: number): Promise<true | undefined> {
  const text = (await readFile(logFile)).subarray(logOffset).toString();
  return text.includes('Ready to accept connections') ? true : undefined;
}

async function readFileSize(file: string): Promise<number> {
  return await stat(file).then(
    ({ size }) => size,
    () => 0,
  );
}
