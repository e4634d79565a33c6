// An installation from `colonnade start`, used with the CLI of the same version.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { connectInspector } from '@colonnade/bus';
import { findFreePort } from '@colonnade/test-support/free-port';
import { waitFor } from '@colonnade/test-support/wait-for';
import { startAsUser } from '../newcomer/start-as-user.ts';
import type { Shell } from './shell.ts';

export const LONG_WAIT = { limitMs: 120_000, everyMs: 250 };
/**
 * One hook runs at a time, so that minions are always listed in the same order. The scenarios' masters are plain, which a
 * new installation refuses by default.
 */
const SETTINGS = {
  BRIDGE_REQUIRE_SEALED: 'false',
  HOOKS_CONCURRENCY: '1',
  GENERATION_DEBOUNCE_MS: '100',
  REQUEST_BUDGET_MS: '30000',
};
const SILENT_LOGGER = { info() {}, warn() {}, error() {} };

export type Installation = Shell & {
  hooksDir: string;
  url: string;
  redisPort: number;
  /** Sends a GET request as the admin, to pillar-api by default. */
  get(route: string, service?: string): Promise<Response>;
  /** Waits until every event has been published and handled, and no generation is due. */
  settle(): Promise<void>;
  stop(): Promise<void>;
  /** Stops everything, and starts the shell's selected version on the same folder and ports. */
  restart(): Promise<void>;
};

export async function startInstallation(
  shell: Shell,
  resources: AsyncDisposableStack,
): Promise<Installation> {
  const hooksDir = path.join(shell.dir, '.colonnade/data/hooks.d');
  shell.env.HOOKS = hooksDir;
  const args = ['--empty', '--exchange', String(await findFreePort())];
  let services = await startServices(shell, args);
  resources.defer(() => services.stop());
  return {
    ...shell,
    hooksDir,
    url: services.url,
    redisPort: services.redisPort,
    get: (route, service) => services.get(route, service),
    settle: () => services.settle(),
    stop: () => services.stop(),
    async restart() {
      await services.stop();
      services = await startServices(shell, args);
    },
  };
}

async function startServices({ dir, settings, getProgram }: Shell, args: readonly string[]) {
  await using setup = new AsyncDisposableStack();
  const dataDir = path.join(dir, '.colonnade/data');
  const { output, url, redisPort } = setup.use(
    await startAsUser(getProgram(), dir, args, { ...SETTINGS, ...settings }),
  );
  const findServiceUrl = (name: string) =>
    new RegExp(`\\] ${name} on (\\S+)`, 'u').exec(output)?.[1] ?? assert.fail(output);
  const readSecret = async (name: string) =>
    (await readFile(path.join(dataDir, 'secrets', name), 'utf8')).trim();
  const headers = { authorization: `Bearer ${await readSecret('admin-token')}`, connection: 'close' };
  const get = (route: string, service = 'pillar-api') => fetch(findServiceUrl(service) + route, { headers });
  const inspector = setup.use(
    await connectInspector({
      servers: findServiceUrl('nats-server'),
      nkeySeed: await readSecret('nats-operator.nk'),
      name: 'comparison',
      logger: SILENT_LOGGER,
      timeoutMs: LONG_WAIT.limitMs,
    }),
  );
  // The stages are checked in the order in which work passes through them, so that none slips by.
  const isIdle = async () => {
    using store = new DatabaseSync(path.join(dataDir, 'estate/estate.sqlite'), { readOnly: true });
    assert.equal(store.prepare('SELECT tick FROM outbox').get(), undefined);
    for (const { name, pending, unacknowledged } of await inspector.listConsumers())
      assert.equal(pending + unacknowledged, 0, `${name} is busy`);
    const generations = await (await get('/generations/current')).json();
    assert.partialDeepStrictEqual(generations, { is_due: false, running: null });
    return true;
  };
  const settle = async () => void (await waitFor('background work to end', isIdle, LONG_WAIT));
  const resources = setup.move();
  return { url, redisPort, get, settle, stop: () => resources.disposeAsync() };
}
