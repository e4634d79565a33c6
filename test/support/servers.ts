import path from 'node:path';
import {
  findNatsServer,
  findRedisServer,
  type NatsOptions,
  type NatsServer,
  type RedisOptions,
  type RedisServer,
  type ServerBinary,
  startNats,
  startRedis,
} from '@colonnade/embedded/servers';
import { type TempDir, tempDir } from './temp.ts';

const finders = { nats: findNatsServer, redis: findRedisServer };

export type ServerName = keyof typeof finders;

/** Finds a server's program, installing it if necessary and reporting that on stderr. */
export async function findTestServer(name: ServerName): Promise<ServerBinary> {
  return await finders[name]({ report: (text) => console.error(text) });
}

/**
 * Returns false if the servers are available or can be installed, and otherwise the reason to skip the test. With
 * COLONNADE_REQUIRE_ALL=1, `npm test` counts a skip as a failure.
 */
export async function skipWithout(...names: readonly ServerName[]): Promise<false | string> {
  for (const name of names) {
    const found = await findTestServer(name).catch((error: Error) => error);
    if (found instanceof Error) return found.message;
  }
  return false;
}

/**
 * Starts a nats-server for one test, with a free port, a fresh store, and the given users and permissions. Disposing of
 * it removes the server and its files: `await using nats = await startTestNats({ configText })`.
 */
export async function startTestNats(options: Pick<NatsOptions, 'configText'>): Promise<NatsServer> {
  const { path: binary } = await findTestServer('nats');
  return await startInTempDir('nats', (dir) => startNats({ binary, dir, ...options }));
}

/**
 * Starts a redis-server for one test, configured like the bridge, with a free port, an administrator and the given
 * users.
 */
export async function startTestRedis(
  options: Omit<RedisOptions, 'binary' | 'dir' | 'unixSocket'> & { unixSocket?: boolean } = {},
): Promise<RedisServer> {
  const { path: binary } = await findTestServer('redis');
  const { unixSocket, ...rest } = options;
  return await startInTempDir('redis', (dir) => {
    const socket = unixSocket ? { unixSocket: path.join(dir, 'redis.sock') } : {};
    return startRedis({ binary, dir, ...rest, ...socket });
  });
}

/** Starts a server in a temporary folder that is removed when the server is disposed of. */
async function startInTempDir<T extends AsyncDisposable>(
  label: string,
  start: (dir: string) => Promise<T>,
): Promise<T> {
  const dir: TempDir = await tempDir(label);
  try {
    const server = await start(dir.path);
    const stop = server[Symbol.asyncDispose];
    return Object.defineProperty(server, Symbol.asyncDispose, {
      value: async () => {
        await stop();
        await dir[Symbol.asyncDispose]();
      },
    });
  } catch (error) {
    await dir[Symbol.asyncDispose]();
    throw error;
  }
}
