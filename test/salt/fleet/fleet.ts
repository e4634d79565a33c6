import assert from 'node:assert/strict';
import path from 'node:path';
import { createFaultyHost } from '@colonnade/test-support/faulty-host';
import { createEstateWriter, startTestStack } from '@colonnade/test-support/stack';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { type MasterHost, type Pillar, startMasterHost } from './master-host.ts';
import { createSites, getSiteSecret } from './sites.ts';

export type FleetMinion = { id: string; site: string; host: MasterHost };
export type Fleet = Awaited<ReturnType<typeof startFleet>>;

export const LONG_WAIT = { limitMs: 120_000, everyMs: 300 };
const POLLS_PER_CLOCK_JUMP = 50;
const MASTER = 'm1';

/** Starts Colonnade and two hosts of one master, which share a clock that the test can advance. */
async function startServers(resources: AsyncDisposableStack) {
  const dir = resources.use(await tempDir('fleet')).path;
  const clock = resources.use(await createFaultyHost(dir, {}));
  const env = { ...clock.env, GENERATION_DEBOUNCE_MS: '50', REQUEST_BUDGET_MS: '30000' };
  const { api, stack, addMaster } = resources.use(await startTestStack({ env }));
  const servers = {
    api,
    apiUrl: stack.api.url,
    redisPort: stack.redis.port,
    credentials: await addMaster(MASTER),
  };
  const bridgeKey = stack.secrets.bridgeKey?.publicKey;
  const plain = resources.use(await startMasterHost(path.join(dir, 'plain'), servers));
  const sealed = resources.use(await startMasterHost(path.join(dir, 'sealed'), servers, { bridgeKey }));
  const hosts = [plain, sealed];
  let aheadS = 0;
  async function advanceClock(seconds: number): Promise<void> {
    aheadS += seconds;
    await clock.setClockAhead(aheadS * 1000);
    for (const host of hosts) await host.setClockAhead(aheadS);
  }
  return { api, stack, plain, sealed, hosts, advanceClock };
}

/** Applies each event both to the real servers and to a model, which predicts every minion's pillar. */
export async function startFleet(resources: AsyncDisposableStack) {
  const servers = await startServers(resources);
  const { api, hosts } = servers;
  const pids = await createSites(api);
  const minions = new Map<string, FleetMinion>();
  const releases = new Map<string, string>();
  const eventLog: string[] = [];

  function assertPillar({ id, site }: FleetMinion, { colonnade: _, ...pillar }: Pillar): void {
    const predicted = { vpn: getSiteSecret(site), release: releases.get(site) ?? 'first' };
    assert.deepEqual({ id, ...pillar }, { id, ...predicted });
  }
  return {
    ...servers,
    eventLog,
    listMinions: () => [...minions.values()],
    /** Starts a minion, or restarts it with these grains and this master. Unless it fails, its pillar must be right. */
    async boot(minion: FleetMinion, { mayBeStale = false } = {}): Promise<Pillar> {
      const { id, site, host } = minion;
      eventLog.push(`${id} in ${site} asks ${host.name}`);
      if (!minions.has(id))
        for (const masterHost of hosts) await masterHost.acceptKey(id, `key${eventLog.length}`);
      await minions.get(id)?.host.disconnect(id);
      minions.set(id, minion);
      const pillar = await host.connect(id, site);
      if (pillar._errors === undefined && !mayBeStale) assertPillar(minion, pillar);
      return pillar;
    },
    async remove({ id, host }: FleetMinion, deletedIn: 'Salt' | 'both'): Promise<void> {
      eventLog.push(`${id} is deleted in ${deletedIn}`);
      minions.delete(id);
      await host.disconnect(id);
      for (const masterHost of hosts) await masterHost.deleteKey(id);
      if (deletedIn === 'Salt') return;
      const send = () =>
        api.send('DELETE', `/masters/${MASTER}/minions/${id}`, undefined, { 'if-match': '*' });
      await waitFor(`${id} to be deleted`, async () => [204, 404].includes((await send()).status), LONG_WAIT);
    },
    async write(site: string): Promise<void> {
      const release = `release ${eventLog.push(`${site} gets a new release`)}`;
      await waitFor(
        release,
        () => createEstateWriter(api).update(String(pids.get(site)), release),
        LONG_WAIT,
      );
      releases.set(site, release);
    },
    /** Waits until each minion has the right pillar in memory, without making any of them ask. */
    async settle(): Promise<void> {
      let polls = 0;
      const isSettled = async () => {
        // A lost refresh is repaired only after ten minutes.
        if (++polls % POLLS_PER_CLOCK_JUMP === 0) await servers.advanceClock(11 * 60);
        for (const minion of minions.values())
          assertPillar(minion, await minion.host.getCachedPillar(minion.id));
        return true;
      };
      await waitFor('the fleet to settle', isSettled, LONG_WAIT).catch((cause) => {
        throw new Error([...eventLog.slice(-20), ...hosts.map((host) => host.getLog())].join('\n'), {
          cause,
        });
      });
    },
  };
}
