import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { after, before, describe, test } from 'node:test';
import { waitUntilBackInService } from '@colonnade/test-support/faulty-host';
import { getCaseCount } from '@colonnade/test-support/generated-cases';
import { createHealthClient } from '@colonnade/test-support/health';
import { skipWithoutSalt } from '@colonnade/test-support/python';
import { createRandom } from '@colonnade/test-support/random';
import { seed } from '@colonnade/test-support/seed';
import { skipWithout } from '@colonnade/test-support/servers';
import { waitFor } from '@colonnade/test-support/wait-for';
import { type Fleet, type FleetMinion, LONG_WAIT, startFleet } from './fleet.ts';
import { SITES } from './sites.ts';

const skip = (await skipWithoutSalt()) || (await skipWithout('nats', 'redis'));
const PARTS = ['merger', 'api', 'kms', 'redis'] as const;
const ROUNDS = getCaseCount(24, PARTS.length);

describe(`the life of a fleet with two masters (seed ${seed})`, { skip, timeout: 1_800_000 }, () => {
  const resources = new AsyncDisposableStack();
  const random = createRandom(seed);
  let fleet: Fleet;
  let minionCount = 0;

  const pickMinion = () => random.pick(fleet.listMinions());
  const placeRandomly = (id: string): FleetMinion => ({
    id,
    site: random.pick(SITES),
    host: random.pick(fleet.hosts),
  });
  const newMinion = () => placeRandomly(`web-${++minionCount}`);
  const serve = async (minion: FleetMinion) => assert.equal((await fleet.boot(minion))._errors, undefined);

  async function withOutage(part: (typeof PARTS)[number], work: () => Promise<void>): Promise<void> {
    const server = part === 'merger' ? fleet.stack.mergers[0] : fleet.stack[part];
    fleet.eventLog.push(`${part} stops`);
    await server?.kill('SIGTERM');
    await work().finally(() => server?.restart());
    await waitUntilBackInService(fleet.stack.api);
    fleet.eventLog.push(`${part} is back`);
  }

  async function runRandomEvents(steps: number, down?: (typeof PARTS)[number]): Promise<void> {
    // Without pillar-api, a master can't replace the other one's inventory, so only a retry can correct the pillar.
    const boot = (minion: FleetMinion) => fleet.boot(minion, { mayBeStale: down === 'api' });
    const replace = async (old: FleetMinion, next: FleetMinion) => {
      await fleet.remove(old, down === 'api' || random.chance(0.3) ? 'Salt' : 'both');
      await boot(next);
    };
    const events = [
      (minion: FleetMinion) => boot(minion),
      (minion: FleetMinion) => boot(placeRandomly(minion.id)),
      (minion: FleetMinion) => boot({ ...minion, host: random.pick(fleet.hosts) }),
      (minion: FleetMinion) => replace(minion, minion),
      (minion: FleetMinion) => replace(minion, newMinion()),
      ...(down === 'api' ? [] : [(minion: FleetMinion) => fleet.write(minion.site)]),
    ];
    for (let step = 0; step < steps; step++) await random.pick(events)(pickMinion());
  }

  before(async () => {
    fleet = await startFleet(resources);
    for (let count = 0; count < getCaseCount(6, 2); count++)
      for (const host of fleet.hosts) {
        const minion = { ...newMinion(), host };
        await waitFor('a first pillar', async () => !(await fleet.boot(minion))._errors, LONG_WAIT);
      }
  });
  after(() => resources.disposeAsync());

  for (const name of ['plain', 'sealed'] as const) {
    test(`a rebuilt host gets its site's secret from its first ${name} request`, async () => {
      const minion = { ...pickMinion(), host: fleet[name] };
      await serve(minion);
      await fleet.remove(minion, 'both');
      await serve(minion);
    });

    test(`a ${name} request follows its own grains, although the other master sent different ones`, async () => {
      const minion = { ...newMinion(), site: 'ber', host: fleet[name] };
      await serve(minion);
      await serve({ ...minion, site: 'ams', host: name === 'plain' ? fleet.sealed : fleet.plain });
      await serve(minion);
    });
  }

  test('pillars that were lost in an outage return, although the masters restart', async () => {
    await withOutage('merger', async () => {
      for (const minion of fleet.listMinions()) assert.ok((await fleet.boot(minion))._errors);
      for (const host of fleet.hosts) await host.restart();
    });
    await fleet.settle();
  });

  test('every minion ends up with the right pillar after changes and outages', async () => {
    for (let round = 0; round < ROUNDS; round++) {
      const part = PARTS[round] ?? random.pick(PARTS);
      await runRandomEvents(8);
      await withOutage(part, () => runRandomEvents(5, part));
      await fleet.settle();
    }
  });

  test('lost refreshes are repaired', async () => {
    for (const host of fleet.hosts) await host.loseRefreshes(true);
    for (const site of SITES) await fleet.write(site);
    await fleet.settle();
    for (const host of fleet.hosts) await host.loseRefreshes(false);
  });

  test("a master with an identity recovers from a day's outage", async () => {
    await withOutage('api', async () => {
      await fleet.advanceClock(86_400);
      const { _errors } = await fleet.boot({ ...pickMinion(), host: fleet.sealed });
      assert.deepEqual(_errors, ['COLONNADE_MISCONFIGURED']);
    });
    await fleet.settle();
  });

  test('health names a new host that gets no pillar because of a wrong inventory token', async () => {
    const { plain, stack } = fleet;
    await writeFile(plain.inventoryTokenFile, 'wrong');
    assert.ok((await fleet.boot({ id: 'unlucky', site: 'ber', host: plain }))._errors);
    const { fetchProblemText, fetchWarningText } = createHealthClient(
      stack.api.url,
      stack.secrets.adminToken,
    );
    const isNamed = async () => `${await fetchProblemText()}${await fetchWarningText()}`.includes('unlucky');
    await waitFor('health to name it', isNamed, LONG_WAIT);
  });
});
