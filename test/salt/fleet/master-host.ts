import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { createInterface } from 'node:readline';
import type { ApiClient, MasterCredentials } from '@colonnade/embedded';
import { ensureVenv } from '@colonnade/test-support/python';
import { REPO_ROOT } from '@colonnade/test-support/repo-root';

export type Pillar = { [name: string]: unknown; _errors?: string[] };
export type MasterHost = Awaited<ReturnType<typeof startMasterHost>>;
export type FleetServers = {
  api: ApiClient;
  apiUrl: string;
  redisPort: number;
  credentials: MasterCredentials;
};

export type HostOptions = {
  /** Changes to Salt's settings. */
  opts?: object;
  /** Changes to the module's options. */
  colonnade?: object;
  /** With a key, the host seals its requests, and uses an identity instead of the master's token. */
  bridgeKey?: string | undefined;
  /** Whether the module gets its settings as it does from salt-ssh. */
  isSsh?: boolean;
  /** The sources that the module is loaded from, instead of this checkout. */
  release?: string;
};

/** Starts `master_host.py` in a new folder, whose name becomes the host's. */
export async function startMasterHost(
  dir: string,
  servers: FleetServers,
  { bridgeKey, isSsh, release = REPO_ROOT, ...changes }: HostOptions = {},
) {
  const python = await ensureVenv('cryptography', ['cryptography==50.0.2', 'redis==8.2.1'], '3.14');
  const keys = path.join(dir, 'minions');
  await mkdir(keys, { recursive: true });
  const defaults = await configure(dir, servers, bridgeKey);
  const opts = { ...defaults, ...changes.opts, colonnade: { ...defaults.colonnade, ...changes.colonnade } };
  const ssh = isSsh && { _ssh_version: [9, 2], __master_opts__: opts };
  const args = [path.join(release, 'infra/salt/colonnade_salt'), JSON.stringify({ ...opts, ...ssh })];
  let log = '';
  const launch = () => {
    const child = spawn(python, ['-B', path.join(import.meta.dirname, 'master_host.py'), ...args]);
    child.stderr.on('data', (text) => {
      log = (log + text).slice(-3000);
    });
    return {
      child,
      ended: once(child, 'close'),
      lines: createInterface(child.stdout)[Symbol.asyncIterator](),
    };
  };
  let running = launch();
  async function call<T = Pillar>(...args: unknown[]): Promise<T> {
    running.child.stdin.write(`${JSON.stringify(args)}\n`);
    const { done, value } = await running.lines.next();
    if (done) throw new Error(`${opts.id} has exited:\n${log}`);
    return JSON.parse(value);
  }
  async function stop(): Promise<void> {
    running.child.kill('SIGKILL');
    await running.ended;
  }
  return {
    name: opts.id,
    inventoryTokenFile: opts.colonnade.inventory_token_file,
    getLog: () => log,
    acceptKey: (id: string, key: string) =>
      writeFile(path.join(keys, id), `-----BEGIN PUBLIC KEY-----\n${key}\n-----END PUBLIC KEY-----\n`),
    deleteKey: (id: string) => rm(path.join(keys, id)),
    connect: (id: string, site: string, grains = {}) => call('connect', id, { site, ...grains }),
    countRefreshes: (id: string) => call<number>('count_refreshes', id),
    disconnect: (id: string) => call('disconnect', id),
    getCachedPillar: (id: string) => call('held', id),
    loseRefreshes: (isLosing: boolean) => call('lose_refreshes', isLosing),
    setClockAhead: (seconds: number) => call('set_clock_ahead', seconds),
    /** Kills the master with its engines, while its minions keep what they have in memory. */
    async restart() {
      const frozenState = await call('freeze');
      await stop();
      args[2] = JSON.stringify(frozenState);
      running = launch();
    },
    [Symbol.asyncDispose]: stop,
  };
}

async function configure(
  dir: string,
  { api, apiUrl, redisPort, credentials }: FleetServers,
  bridgeKey?: string,
) {
  const { master, token, redisUser, redisPassword } = credentials;
  const id = path.basename(dir);
  const saveToken = async (name: string, route: string, body: Record<string, string>) => {
    const { value } = await api.call('POST', route, body);
    await writeFile(path.join(dir, name), (value as { token: string }).token, { mode: 0o600 });
    return path.join(dir, name);
  };
  const identity = bridgeKey && {
    bridge_key: bridgeKey,
    identity_file: path.join(dir, 'identity'),
    enrol_token_file: await saveToken('enrol-token', `/masters/${master}/enrolments`, {}),
  };
  const colonnade = {
    master,
    port: redisPort,
    username: redisUser,
    password: redisPassword,
    ...(identity || { token }),
    api_url: apiUrl,
    inventory_token_file: await saveToken('inventory-token', '/tokens', { sub: id, inventories_of: master }),
    inventory_grains: ['site'],
    budget_ms: 10_000,
    breaker: { cooldown_ms: 100 },
  };
  const engines = ['colonnade', ...(identity ? ['colonnade_identity'] : [])];
  return { id, cachedir: dir, pki_dir: dir, engines, colonnade };
}
