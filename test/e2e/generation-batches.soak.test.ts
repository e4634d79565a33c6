import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { createEstateWriter, startTestStack, type TestStack } from '@colonnade/test-support/stack';
import { waitFor } from '@colonnade/test-support/wait-for';
import { fromPlain, toPlain } from '@colonnade/value';

const MASTER = 'east';
/** More minions than one request compiles, so that several batches run at once. */
const MINIONS = Array.from({ length: 200 }, (_, i) => `m-${i}`);
/**
 * hook-runner is killed once the minion at this index has its new policies: within a batch, between two, or at the end.
 */
const KILL_INDEXES = [0, 40, 100, 199];
const LONG_WAIT = { limitMs: 120_000, everyMs: 200 };

describe('policies that take effect in batches', () => {
  const resources = new AsyncDisposableStack();
  let world: TestStack;
  let estate: ReturnType<typeof createEstateWriter>;
  let pid: string;

  before(async () => {
    world = resources.use(await startTestStack({ mergers: 2, env: { GENERATION_DEBOUNCE_MS: '20' } }));
    estate = createEstateWriter(world.api);
    await world.addMaster(MASTER);
    for (const minion of MINIONS) await estate.minion(MASTER, minion, []);
    ({ pid } = await estate.pillar({ tgt_type: 'root' }, 'motd', 'value 0'));
    await waitUntilApplied('value 0');
    // Policies take effect before their generation is stored.
    const isIdle = async () => {
      const { value } = await world.api.call('GET', '/generations/current');
      const { running, is_due } = value as { running: unknown; is_due: boolean };
      return running === null && !is_due;
    };
    await waitFor('the generations to end', isIdle, LONG_WAIT);
  });
  after(() => resources.disposeAsync());

  const readMotd = async (minion: string, folder = 'rules'): Promise<string | undefined> => {
    const file = path.join(world.stack.dir, 'hooks', 'share', MASTER, minion, folder, 'pillar.json');
    const text = await readFile(file, 'utf8').catch(() => undefined);
    return text === undefined ? undefined : (JSON.parse(text) as { motd?: string }).motd;
  };
  const readAllMotds = (folder?: string) => Promise.all(MINIONS.map((minion) => readMotd(minion, folder)));
  const waitUntilApplied = (value: string) =>
    waitFor(
      `${value} everywhere`,
      async () => (await readAllMotds()).every((motd) => motd === value),
      LONG_WAIT,
    );
  const fetchNewestGeneration = async () => {
    const { value } = await world.api.call('GET', '/generations?limit=1');
    type Generation = { id: string; updated_count: number };
    return (toPlain(value ?? fromPlain({})) as { items: Generation[] }).items[0];
  };

  for (const [round, killIndex] of KILL_INDEXES.entries()) {
    test(`killed once ${MINIONS[killIndex]} has its new policies: every minion is written once, and one generation reports them all`, async () => {
      const before = `value ${round}`;
      const value = `value ${round + 1}`;
      const last = (await fetchNewestGeneration())?.id ?? '';
      await estate.update(pid, value);
      const hasNewPolicy = async () => (await readMotd(MINIONS[killIndex] ?? '')) === value;
      await waitFor('the place', hasNewPolicy, { limitMs: 60_000, everyMs: 1 });
      await world.stack.hooks.kill('SIGKILL');
      for (const motd of await readAllMotds())
        assert.ok(motd === undefined || motd === before || motd === value, motd);
      await world.stack.hooks.restart();
      await waitUntilApplied(value);
      const generation = await waitFor(
        'the generation after it',
        async () => {
          const newest = await fetchNewestGeneration();
          return newest !== undefined && newest.id > last ? newest : undefined;
        },
        LONG_WAIT,
      );
      assert.equal(generation.updated_count, MINIONS.length);
      // If a minion had been written twice, its archive would hold the current policies.
      assert.deepEqual(new Set(await readAllMotds('rules.archive')), new Set([before]));
    });
  }
});
