import { randomBytes } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import {
  createRestartableServer,
  type RedisServer,
  type RunningServer,
  startChild,
  startRedis,
  waitUntilReady,
} from '@colonnade/embedded/servers';
import { findFreePort } from './free-port.ts';
import { findTestServer } from './servers.ts';
import { waitFor } from './wait-for.ts';

type Sentinel = RunningServer & { host: string; port: number };

export type RedisWithSentinels = AsyncDisposable & {
  servers: readonly RedisServer[];
  sentinels: readonly Sentinel[];
  /** The name under which the Sentinels monitor this Redis. `password` is the Sentinels' password. */
  name: string;
  password: string;
};

const NAME = 'colonnade-bridge';
const HOST = '127.0.0.1';

/** Starts a primary Redis, two replicas and three Sentinels below `dir`, and waits until a failover would work. */
export async function startRedisWithSentinels(
  dir: string,
  aclUsers: readonly string[],
): Promise<RedisWithSentinels> {
  const { path: binary } = await findTestServer('redis');
  const password = randomBytes(12).toString('hex');
  await using startup = new AsyncDisposableStack();
  const servers: RedisServer[] = [];
  const sentinels: Sentinel[] = [];
  for (const number of [1, 2, 3]) {
    const serverDir = path.join(dir, `redis-${number}`);
    const server = await startRedis({
      binary,
      aclUsers,
      dir: serverDir,
      adminPassword: password,
      get extraConfig() {
        const replication = [
          'masteruser colonnade-admin',
          `masterauth ${password}`,
          'repl-diskless-sync-delay 0',
        ];
        // Use `swapdb`, because with `on-empty-db` a replica that has data writes the primary's data to disk first.
        return [
          ...replication,
          'repl-diskless-load swapdb',
          readReplicaDirective(serverDir, servers[0]),
        ].join('\n');
      },
    });
    servers.push(startup.use(server));
  }
  for (const number of [1, 2, 3]) {
    const sentinelDir = path.join(dir, `sentinel-${number}`);
    sentinels.push(startup.use(await startSentinel(binary, sentinelDir, servers[0] as RedisServer)));
  }
  for (const { logFile } of sentinels) {
    const knowsAll = async () =>
      ((await readFile(logFile, 'utf8')).match(/\+(?:slave|sentinel) /gu) ?? []).length >= 4;
    await waitFor('a Sentinel to know both replicas and both other Sentinels', knowsAll, { limitMs: 60_000 });
  }
  const resources = startup.move();
  return { servers, sentinels, name: NAME, password, [Symbol.asyncDispose]: () => resources.disposeAsync() };
}

/** After a restart, a server has the role that the Sentinels wrote into its file. */
function readReplicaDirective(dir: string, first: RedisServer | undefined): string {
  const file = path.join(dir, 'redis.conf');
  if (existsSync(file)) return /^replicaof .*$/mu.exec(readFileSync(file, 'utf8'))?.[0] ?? '';
  return first === undefined ? '' : `replicaof ${HOST} ${first.port}`;
}

async function startSentinel(binary: string, dir: string, primary: RedisServer): Promise<Sentinel> {
  await mkdir(dir);
  const port = await findFreePort();
  const file = path.join(dir, 'sentinel.conf');
  const logFile = path.join(dir, 'sentinel.log');
  const lines = [
    `port ${port}`,
    `bind ${HOST}`,
    `dir ${dir}`,
    `requirepass ${primary.adminPassword}`,
    `sentinel monitor ${NAME} ${HOST} ${primary.port} 2`,
    `sentinel auth-user ${NAME} ${primary.adminUser}`,
    `sentinel auth-pass ${NAME} ${primary.adminPassword}`,
    `sentinel down-after-milliseconds ${NAME} 1500`,
    `sentinel failover-timeout ${NAME} 5000`,
  ];
  await writeFile(file, `${lines.join('\n')}\n`, { mode: 0o600 });
  const launch = async () => {
    const logOffset = (await readFile(logFile, 'utf8').catch(() => '')).length;
    const child = await startChild({ command: binary, args: [file, '--sentinel'], logFile });
    const isReady = async () =>
      (await readFile(logFile, 'utf8')).includes('+monitor', logOffset) || undefined;
    await waitUntilReady('Sentinel', child, logFile, isReady);
    return child;
  };
  return Object.assign(createRestartableServer(await launch(), logFile, launch), { host: HOST, port });
}
