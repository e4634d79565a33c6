import { existsSync, readFileSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import {
  getToolsCacheDir,
  installOnce,
  startChild,
  unpackDebianPackages,
  withProgress,
} from '@colonnade/embedded/servers';
import { findFreePort } from './free-port.ts';
import { tempDir } from './temp.ts';
import { waitFor } from './wait-for.ts';

const PROGRAM = 'clickhouse-server';

export type ClickHouse = AsyncDisposable & {
  url: string;
  login: { username: string; password: string };
  /** Runs a statement, and returns its rows with tabs between the columns. */
  query(sql: string): Promise<string[]>;
};

/** Returns the reason that ClickHouse cannot be installed here, or false if it can. */
export function skipWithoutClickHouse(): false | string {
  const release = existsSync('/etc/debian_version') ? readFileSync('/etc/debian_version', 'utf8') : '';
  return !release.startsWith('12.') && 'ClickHouse comes from Debian 12, so this test needs that system';
}

/** Starts Debian's ClickHouse. Its packages are only unpacked, because installing them would start a system service. */
export async function startClickHouse(): Promise<ClickHouse> {
  const toolDir = path.join(getToolsCacheDir(process.env), `clickhouse-debian-${process.arch}`);
  await installOnce(toolDir, (partialDir) =>
    withProgress('colonnade: ClickHouse from Debian', console.error, () =>
      unpackDebianPackages(PROGRAM, [PROGRAM, 'clickhouse-common'], partialDir, process.env),
    ),
  );
  await using resources = new AsyncDisposableStack();
  const dir = resources.use(await tempDir('clickhouse')).path;
  const port = await findFreePort();
  const login = { username: 'default', password: 'clickhouse-test-password' };
  const config = path.join(dir, 'config.xml');
  await writeFile(config, renderConfig(dir, port, login.password));
  const logFile = path.join(dir, 'server.log');
  const command = path.join(toolDir, 'bin', PROGRAM);
  resources.use(await startChild({ command, args: [`--config-file=${config}`], logFile, cwd: dir }));
  const url = `http://127.0.0.1:${port}/`;
  const query = async (sql: string): Promise<string[]> => {
    const headers = {
      authorization: `Basic ${btoa(`${login.username}:${login.password}`)}`,
      connection: 'close',
    };
    const response = await fetch(url, { method: 'POST', headers, body: sql });
    const text = await response.text();
    if (!response.ok) throw new Error(text);
    return text.split('\n').slice(0, -1);
  };
  await waitFor('ClickHouse', () => query('SELECT 1'), { limitMs: 60_000 }).catch(async (cause: unknown) => {
    throw new Error(`ClickHouse did not start: ${await readFile(logFile, 'utf8')}`, { cause });
  });
  const running = resources.move();
  return { url, login, query, [Symbol.asyncDispose]: () => running.disposeAsync() };
}

function renderConfig(dir: string, port: number, password: string): string {
  return `<yandex>
  <logger><console>1</console><level>warning</level></logger>
  <listen_host>127.0.0.1</listen_host>
  <http_port>${port}</http_port>
  <keep_alive_timeout>3</keep_alive_timeout>
  <path>${dir}/data/</path>
  <timezone>UTC</timezone>
  <mark_cache_size>16777216</mark_cache_size>
  <users_config>config.xml</users_config>
  <profiles><default/></profiles>
  <quotas><default/></quotas>
  <users>
    <default>
      <password>${password}</password>
      <networks><ip>127.0.0.1</ip></networks>
      <profile>default</profile>
      <quota>default</quota>
    </default>
  </users>
</yandex>
`;
}
