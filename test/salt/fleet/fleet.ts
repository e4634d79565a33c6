import assert from 'node:assert/strict';
import path from 'node:path';
import { createFaultyHost } from '../../support/faulty-host.ts';
import { stackForTests, writeEstate } from '../../support/stack.ts';
import { tempDir } from '../../support/temp.ts';
import { waitFor } from '../../support/wait-for.ts';
import { type MasterHost, type Pillar, startMasterHost } from './master-host.ts';
import { createSites, secretOf } from './sites.ts';

export type Minion = { id: string; site: string; host: MasterHost };
export type Fleet = Awaited<ReturnType<typeof startFleet>>;

export const PATIENTLY = { limitMs: 120_000, everyMs: 300 };
const LOOKS_PER_SKIP = 50;
const MASTER = 'm1';

/** Starts Colonnade and two hosts of one master, which share a clock that the test can advance. */
async function startServers(owner: AsyncDisposableStack) {
  const dir = owner.use(await tempDir('fleet')).path;
  const clock = owner.use(await createFaultyHost(dir, {}));
  const env = { ...clock.env, GENERATION_DEBOUNCE_MS: '50', REQUEST_BUDGET_MS: '30000' };
  const { api, stack, addMaster } = owner.use(await stackForTests({ env }));
  const servers = {
    api,
    apiUrl: stack.api.url,
    redisPort: stack.redis.port,
    credentials: await addMaster(MASTER),
  };
  const bridgeKey = stack.secrets.bridgeKey?.publicKey;
  const plain = owner.use(await startMasterHost(path.join(dir, 'plain'), servers));
  const sealed = owner.use(await startMasterHost(path.join(dir, 'sealed'), servers, { bridgeKey }));
  const hosts = [plain, sealed];
  let aheadS = 0;
  async function skip(seconds: number): Promise<void> {
    aheadS += seconds;
    await clock.setClockAhead(aheadS * 1000);
    for (const host of hosts) await host.setClockAhead(aheadS);
  }
  return { api, stack, plain, sealed, hosts, skip };
}

/** Applies each event both to the real servers and to a model, which predicts every minion's pillar. */
export async function startFleet(owner: AsyncDisposableStack) {
  const servers = await startServers(owner);
  const { api, hosts } = servers;
  const pids = await createSites(api);
  const minions = new Map<string, Minion>();
  const releases = new Map<string, string>();
  const story: string[] = [];

  function check({ id, site }: Minion, { colonnade: _, ...pillar }: Pillar): void {
    const predicted = { vpn: secretOf(site), release: releases.get(site) ?? 'first' };
    assert.deepEqual({ id, ...pillar }, { id, ...predicted });
  }
  return {
    ...servers,
    story,
    minions: () => [...minions.values()],
    /** Starts a minion, or restarts it with these grains and this master. Unless it fails, its pillar must be right. */
    async boot(minion: Minion, { mayBeStale = false } = {}): Promise<Pillar> {
      const { id, site, host } = minion;
      story.push(`${id} in ${site} asks ${host.name}`);
      if (!minions.has(id)) for (const one of hosts) await one.acceptKey(id, `key${story.length}`);
      await minions.get(id)?.host.disconnect(id);
      minions.set(id, minion);
      const pillar = await host.connect(id, site);
      if (pillar._errors === undefined && !mayBeStale) check(minion, pillar);
      return pillar;
    },
    async remove({ id, host }: Minion, where: 'Salt' | 'both'): Promise<void> {
      story.push(`${id} is deleted in ${where}`);
      minions.delete(id);
      await host.disconnect(id);
      for (const one of hosts) await one.deleteKey(id);
      if (where === 'Salt') return;
      const send = () =>
        api.send('DELETE', `/masters/${MASTER}/minions/${id}`, undefined, { 'if-match': '*' });
      await waitFor(`${id} to be deleted`, async () => [204, 404].includes((await send()).status), PATIENTLY);
    },
    async write(site: string): Promise<void> {
      const release = `release ${story.push(`${site} gets a new release`)}`;
      await waitFor(release, () => writeEstate(api).update(String(pids.get(site)), release), PATIENTLY);
      releases.set(site, release);
    },
    /** Waits until each minion has the right pillar in memory, without making any of them ask. */
    async settle(): Promise<void> {
      let looks = 0;
      const isSettled = async () => {
        // A lost refresh is repaired only after ten minutes.
        if (++looks % LOOKS_PER_SKIP === 0) await servers.skip(11 * 60);
        for (const minion of minions.values()) check(minion, await minion.host.held(minion.id));
        return true;
      };
      await waitFor('the fleet to settle', isSettled, PATIENTLY).catch((cause) => {
        throw new Error([...story.slice(-20), ...hosts.map((host) => host.log())].join('\n'), { cause });
      });
    },
  };
}
