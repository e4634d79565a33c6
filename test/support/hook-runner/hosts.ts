import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { createBusRoute } from '@colonnade/bus';
import {
  ColonnadeError,
  decode,
  estateListAffectedMinions,
  hooksGetAcceptedPillar,
  hooksHistory,
  hooksListGenerations,
  hooksRequestGeneration,
  mergerCompile,
  mergerRequestMinionRefresh,
  startCall,
  VITALS_SUBJECT,
  zVitals,
} from '@colonnade/contracts';
import { startService } from '@colonnade/embedded';
import { fromPlain } from '@colonnade/value';
import { getPolicyFolders, readPolicy } from '../../../services/hook-runner/src/generation/policy-folders.ts';
import { prepareHookFolders } from '../../../services/hook-runner/src/prepare-folders.ts';
import type { RealBusOptions } from '../real-bus.ts';
import { waitFor } from '../wait-for.ts';
import { prepareRunner } from './harness.ts';

/** Long enough for a takeover on a busy machine. */
export const LONG_WAIT = { limitMs: 120_000, everyMs: 200 };

/**
 * Sets up a real bus for runners that each have their own state folder. The test acts as the estate and the merger:
 * each minion in `pillars` has a single pillar `v`, and minions whose ID starts with `served` are served from
 * generations.
 */
export async function prepareHosts(
  pillars: Map<string, string>,
  { historyBytes = 2 ** 23, ...busOptions }: RealBusOptions & { historyBytes?: number } = {},
) {
  await using stack = new AsyncDisposableStack();
  const prepared = stack.use(await prepareRunner(busOptions));
  const { api, bus, dir } = prepared;
  await (await bus.connectAs('provisioner')).provisionStreams({ maxHookHistoryBytes: historyBytes });
  await prepareHookFolders(prepared.hooksDir);
  const merger = await bus.connectAs('pillar-merger');
  const salt = { isDown: false, refreshed: [] as string[] };
  const serviceInfo = { version: '0.0.0', description: 'test' };
  const facts = { master: 'east', hostname: 'h', agent_type: 'salt', roles: [] };
  await api.serve({ name: 'pillar-api', ...serviceInfo }, [
    createBusRoute(estateListAffectedMinions, async () => ({
      minions: [...pillars.keys()].map((id) => ({ ...facts, id })),
    })),
  ]);
  await merger.serve({ name: 'pillar-merger', ...serviceInfo }, [
    createBusRoute(mergerCompile, async ({ minions }) => ({
      clock: 1,
      items: minions.map(({ minion_id: id }) => {
        const served = id.startsWith('served') ? { sources: [] } : {};
        return {
          ok: true as const,
          result: { pillar: fromPlain({ v: pillars.get(id) }), secrets: [], ...served },
        };
      }),
    })),
    createBusRoute(mergerRequestMinionRefresh, async ({ minions }) => {
      if (salt.isDown) throw new ColonnadeError('unavailable', 'Redis is away');
      salt.refreshed.push(...minions);
      return { entry: '1-0' };
    }),
  ]);
  const operator = await bus.connectRaw('operator');
  const fetchNewestGeneration = async () =>
    (await api.request(hooksListGenerations, { limit: 1 }, startCall(5000))).generations[0]?.id ?? 'none';
  const buildEnv = (host: string, overrides: Record<string, string> = {}) => ({
    ...prepared.env,
    HOOKS_STATE_DIR: path.join(dir, host),
    HOOKS_HISTORY_COPY: 'true',
    GENERATION_DEBOUNCE_MS: '50',
    ...overrides,
  });
  const resources = stack.move();
  return {
    ...prepared,
    salt,
    buildEnv,
    /** @param main the entry point of a different release */
    async startProcess(host: string, overrides: Record<string, string> = {}, main?: string) {
      const logFile = path.join(dir, `${host}.log`);
      const program = main === undefined ? {} : { main };
      const options = { name: 'hook-runner', portVariable: 'OPS_PORT', logFile, ...program } as const;
      return resources.use(await startService({ ...options, env: buildEnv(host, overrides) }));
    },
    readLog: (host: string) => readFile(path.join(dir, `${host}.log`), 'utf8'),
    /** Waits until the vitals report exactly these roles for the hosts. */
    async waitForRoles(expectedRoles: Record<string, 'leader' | 'standby' | 'unfit' | 'released'>) {
      const read = async () => {
        const replies = await operator.requestMany(VITALS_SUBJECT, '', { strategy: 'timer', maxWait: 500 });
        return await Array.fromAsync(replies, ({ data }) => decode(zVitals, data));
      };
      await waitFor(
        `the roles ${JSON.stringify(expectedRoles)}`,
        async () => {
          const runners = (await read()).filter(({ service }) => service === 'hook-runner');
          const roles = runners.map(({ disks, hook_runner: runnerVitals }) => {
            const role =
              runnerVitals === undefined ? 'released' : runnerVitals.can_lead ? runnerVitals.role : 'unfit';
            return `${path.basename(disks[0]?.folder ?? '')} ${role}`;
          });
          const lines = Object.entries(expectedRoles).map((pair) => pair.join(' '));
          if (roles.sort().join() !== lines.sort().join()) throw new Error(roles.join());
          return true;
        },
        LONG_WAIT,
      );
    },
    /** Changes pillars and waits for a generation to finish. */
    async changePillars(values: Record<string, string> = {}) {
      const before = await waitFor('a leader', fetchNewestGeneration, LONG_WAIT);
      for (const [id, value] of Object.entries(values)) pillars.set(id, value);
      await api.request(hooksRequestGeneration, { all: false }, startCall(30_000));
      await waitFor('a generation', async () => (await fetchNewestGeneration()) !== before, LONG_WAIT);
    },
    /** Returns the value that a master with `serve: generation` would get. */
    async fetchServedValue(id: string, budgetMs = 30_000) {
      const { pillar } = await merger.request(
        hooksGetAcceptedPillar,
        { master: 'east', minion_id: id },
        startCall(budgetMs),
      );
      return (pillar as { v: string }).v;
    },
    readValueOnDisk: async (host: string, id: string) =>
      (await readPolicy(getPolicyFolders(path.join(dir, host), 'east', id).current))?.v,
    /** Returns the finished `key-changed` hooks, oldest first. */
    async history() {
      const { runs } = await api.request(hooksHistory, { limit: 50, event: 'key-changed' }, startCall(5000));
      return runs
        .toReversed()
        .flatMap(({ results }) => results.map(({ hook, status }) => `${hook} ${status}`));
    },
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}
