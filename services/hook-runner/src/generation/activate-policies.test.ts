import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { mkdir, readFile, stat, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { describe, test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { type AffectedMinionInfo, ColonnadeError } from '@colonnade/contracts';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { fromPlain, parseValue, type Value } from '@colonnade/value';
import type { GenerationStore } from '../store/generation-store.ts';
import { openRunStore } from '../store/run-store.ts';
import { createCompareAndWriteStep } from './compare-and-write-step.ts';
import type { GenerationHookRunner } from './generation-hooks.ts';
import { packPolicy, unpackPolicy } from './packed-policy.ts';
import { getPolicyFolders, readPolicy, readPolicyDigest, repairInterruptedSwap } from './policy-folders.ts';
import { createStopwatch } from './step-times.ts';

const IDS = ['a', 'b', 'c'];
const buildMinion = (id: string): AffectedMinionInfo => ({
  master: 'east',
  id,
  hostname: id,
  agent_type: 'salt',
  roles: [],
});
const SEALED = { $enc: { v: 1, alg: 'A', kid: 'k', nonce_b64: 'n', ct_b64: 'c', dek_wrapped_b64: 'w' } };

/** Sets up a state folder and database for running generations, each with its own hooks. */
async function startWorld() {
  const resources = new AsyncDisposableStack();
  const dir = resources.use(await tempDir('put')).path;
  const file = path.join(dir, 'hooks.sqlite');
  const open = () => resources.use(openRunStore(file)).generations;
  const ran: string[] = [];
  const loggedCounts: number[][] = [];
  const hooks: GenerationHookRunner = {
    run: async () => undefined,
    runEnd: async () => 'off',
    runNodeReady: async (generation, { id }) => void ran.push(`ready ${generation} ${id}`),
    runNodeFinished: async (generation, { id }) => void ran.push(`finished ${generation} ${id}`),
    hasHooks: async () => false,
  };
  const createStep = (
    store: GenerationStore,
    hookOverrides: Partial<GenerationHookRunner> = {},
    generation = 'g',
    { generationHooksMs = 60_000, concurrency = 1, minions = IDS.length, stop = new AbortController() } = {},
  ) =>
    createCompareAndWriteStep(
      false,
      { stateDir: dir, generationHooksMs, concurrency },
      {
        progress: { minions, done: 0 },
        telemetry: { writingPolicies: (_, ...counts) => void loggedCounts.push(counts) },
        signal: stop.signal,
        generation,
        store,
        hooks: { ...hooks, ...hookOverrides },
        watch: createStopwatch(),
      },
    );
  const getFolders = (id: string) => getPolicyFolders(dir, 'east', id);
  const read = async (id: string, folder: 'current' | 'archive' = 'current') => {
    const text = await readFile(path.join(getFolders(id)[folder], 'pillar.json'), 'utf8').catch(() => 'null');
    return (JSON.parse(text) as { v?: unknown } | null)?.v;
  };
  return {
    ran,
    announced: loggedCounts,
    open,
    createStep,
    getFolders,
    read,
    readAll: () => Promise.all(IDS.map((id) => read(id))),
    /** Repairs the folders, as a new leader does on startup. */
    repair: async () => {
      for (const id of IDS) await repairInterruptedSwap(getFolders(id));
    },
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}

const buildCompiled = (v: unknown, secrets: string[] = [], ids = IDS) =>
  ids.map((id) => ({ minion: buildMinion(id), result: { pillar: fromPlain({ v }) as Value, secrets } }));
const listSwappedIds = (store: GenerationStore) => store.listSwapped().map(({ id }) => id);
const throwUnavailable = () => {
  throw new ColonnadeError('unavailable', 'cut');
};

test('a folder whose collections are in a file of their own is read, copied and replaced as a whole', async () => {
  await using world = await startWorld();
  const store = world.open();
  const values = '"10":1.0,"9":{"z":1,"2":2},"__proto__":12345678901234567';
  const formatPillar = (collection: string) => `{${values},"colonnade:collections":["${collection}"]}\n`;
  const generate = (collection: string) => {
    const pillar = parseValue(formatPillar(collection));
    return world
      .createStep(store, {}, collection, { minions: 1 })
      .processBatch([{ minion: buildMinion('a'), result: { pillar, secrets: [], sources: [] } }]);
  };
  const readPillarText = (id: string) =>
    readFile(path.join(world.getFolders(id).current, 'pillar.json'), 'utf8');
  const { current } = world.getFolders('a');
  const collectionsFile = path.join(current, 'colonnade-collections.json');
  await generate('web');
  await writeFile(path.join(current, 'pillar.json'), `{${values}}\n`);
  await writeFile(collectionsFile, '["web"]\n');
  assert.equal(await readPolicyDigest(current), store.readAllDigests().get('east/a'));

  await unpackPolicy((await packPolicy(current)) ?? assert.fail(), world.getFolders('b'));
  assert.equal(await readPillarText('b'), formatPillar('web'));

  await generate('db');
  assert.equal(await readPillarText('a'), formatPillar('db'));
  // This fails if the old list is still there.
  await mkdir(collectionsFile);
  assert.equal(await readPolicy(current), undefined, 'an unreadable list must not pass for a missing one');
});

describe('activating policies in a batch', () => {
  test('writes, records and reports every minion, and does nothing for unchanged policies', async () => {
    await using world = await startWorld();
    const store = world.open();
    await world.createStep(store).processBatch(buildCompiled(1));
    assert.deepEqual(await world.readAll(), [1, 1, 1]);
    assert.deepEqual(listSwappedIds(store).sort(), IDS);
    const before = await stat(world.getFolders('a').current);
    await world.createStep(store).processBatch(buildCompiled(1));
    assert.equal((await stat(world.getFolders('a').current)).ino, before.ino);
    assert.deepEqual(world.ran, []);
  });

  test('logs the number of minions once before writing, and writes in parts only when policies are large', async () => {
    await using world = await startWorld();
    const store = world.open();
    const generate = async (first: unknown, second: unknown) => {
      const step = world.createStep(store, {}, 'g', { minions: 3 });
      await step.processBatch(buildCompiled(first, [], ['a']));
      const early = await world.read('a');
      await step.processBatch(buildCompiled(second, [], ['b', 'c']));
      return { isEarly: early === first, lines: world.announced.splice(0) };
    };
    assert.deepEqual(await generate(1, 1), { isEarly: false, lines: [[3, 3, 0]] });
    assert.deepEqual((await generate(1, 1)).lines, [[0, 0, 0]]);
    const { isEarly, lines } = await generate('x'.repeat(2 ** 23), 2);
    assert.deepEqual([isEarly, ...lines], [true, [1, 1, 2], [2, 3, 0]]);
  });

  test('a former leader swaps and records nothing', async () => {
    await using world = await startWorld();
    const old = world.open();
    await world.createStep(old).processBatch(buildCompiled(1));
    const leader = world.open();
    await assert.rejects(world.createStep(old).processBatch(buildCompiled(2)), { code: 'conflict' });
    assert.deepEqual(await world.readAll(), [1, 1, 1]);
    assert.equal(leader.readDigests(IDS.map(buildMinion)).size, 3);
    await world.repair();
    await world.createStep(leader).processBatch(buildCompiled(2));
    assert.deepEqual(await world.readAll(), [2, 2, 2]);
  });

  /** Where the generation is interrupted, and which policies are active before the repair. */
  const interruptions: readonly [string, (store: GenerationStore) => GenerationStore, number][] = [
    ['before the fence', (store) => ({ ...store, beginSwap: throwUnavailable }), 1],
    ['after the swaps, before their note', (store) => ({ ...store, recordSwapped: throwUnavailable }), 2],
  ];
  for (const [when, interrupt, activeVersion] of interruptions) {
    for (const desiredVersion of [2, 1]) {
      test(`interrupted ${when}, then asked for ${desiredVersion}: every minion gets it, and the previous version is archived`, async () => {
        await using world = await startWorld();
        const store = world.open();
        await world.createStep(store).processBatch(buildCompiled(0));
        await world.createStep(store).processBatch(buildCompiled(1));
        await assert.rejects(world.createStep(interrupt(store)).processBatch(buildCompiled(2)), {
          code: 'unavailable',
        });
        assert.deepEqual(
          await world.readAll(),
          IDS.map(() => activeVersion),
        );
        const next = world.open();
        await world.repair();
        await world.createStep(next).processBatch(buildCompiled(desiredVersion));
        assert.deepEqual(
          await world.readAll(),
          IDS.map(() => desiredVersion),
        );
        const archived = desiredVersion === 2 ? 1 : activeVersion === 2 ? 2 : 0;
        assert.equal(await world.read('a', 'archive'), archived);
        assert.deepEqual(listSwappedIds(next).sort(), IDS);
        assert.equal(next.readDigests(IDS.map(buildMinion)).size, 3);
      });
    }
  }

  test("one minion's failed swap leaves the others intact, and the next generation completes it", async () => {
    await using world = await startWorld();
    const store = world.open();
    await world.createStep(store).processBatch(buildCompiled(1));
    const beginSwap = (minions: Parameters<GenerationStore['beginSwap']>[0]) => {
      store.beginSwap(minions);
      rmSync(world.getFolders('b').next, { recursive: true });
    };
    const step = world.createStep({ ...store, beginSwap });
    await step.processBatch(buildCompiled(2));
    assert.deepEqual(
      step.failed.map(({ minion, reason, retryable }) => [minion.id, reason, retryable]),
      [['b', 'its folder cannot be used: ENOENT', true]],
    );
    assert.deepEqual(await world.readAll(), [2, 1, 2]);
    await world.createStep(store).processBatch(buildCompiled(2));
    assert.deepEqual(await world.readAll(), [2, 2, 2]);
    assert.equal(await world.read('b', 'archive'), 1);
  });

  test('a file in place of a folder fails only that minion, until the file is removed', async () => {
    await using world = await startWorld();
    const store = world.open();
    const minionDir = path.dirname(world.getFolders('b').current);
    await mkdir(path.dirname(minionDir), { recursive: true });
    await writeFile(minionDir, '');
    const step = world.createStep(store);
    await step.processBatch(buildCompiled(1));
    assert.deepEqual(
      step.failed.map(({ minion, retryable }) => [minion.id, retryable]),
      [['b', true]],
    );
    assert.deepEqual(await world.readAll(), [1, undefined, 1]);
    assert.deepEqual(listSwappedIds(store).sort(), ['a', 'c']);
    rmSync(minionDir);
    await world.createStep(store).processBatch(buildCompiled(1));
    assert.deepEqual(await world.readAll(), [1, 1, 1]);
  });

  test('rewrites active policies that are unreadable', async () => {
    await using world = await startWorld();
    const store = world.open();
    await mkdir(world.getFolders('a').current, { recursive: true });
    await writeFile(path.join(world.getFolders('a').current, 'pillar.json'), '{"v":');
    await world.createStep(store).processBatch(buildCompiled(1));
    assert.deepEqual(await world.readAll(), [1, 1, 1]);
  });

  test("if interrupted before the archive is cleaned, the next generation removes the secret's plaintext", async () => {
    await using world = await startWorld();
    const store = world.open();
    await world.createStep(store).processBatch(buildCompiled('plain'));
    const sealed = buildCompiled(SEALED, ['v']);
    // Swap the folders directly, to simulate a crash right after the swaps.
    const { swapFolders, writeNextPolicy } = await import('./policy-folders.ts');
    const { serializePolicy } = await import('@colonnade/policies/text');
    store.beginSwap(IDS.map(buildMinion));
    for (const { minion, result } of sealed) {
      await writeNextPolicy(world.getFolders(minion.id), serializePolicy(result).text);
      await swapFolders(world.getFolders(minion.id));
    }
    assert.equal(await world.read('a', 'archive'), 'plain');
    await world.createStep(world.open()).processBatch(sealed);
    for (const id of IDS) assert.equal(await world.read(id, 'archive'), undefined);
  });
});

describe('activating policies with per-minion hooks', () => {
  const hasHooks = async () => true;

  test('handles minions one at a time, and a veto affects only its own minion', async () => {
    await using world = await startWorld();
    const store = world.open();
    const ready: GenerationHookRunner['runNodeReady'] = async (_, { id }) => {
      world.ran.push(`ready ${id} ${listSwappedIds(store)}`);
      return id === 'b' ? '10-check: exit code 1' : undefined;
    };
    const step = world.createStep(store, { hasHooks, runNodeReady: ready });
    await step.processBatch(buildCompiled(1));
    assert.deepEqual(world.ran, ['ready a ', 'finished g a', 'ready b a', 'ready c a', 'finished g c']);
    assert.deepEqual(
      step.failed.map(({ minion, reason, retryable }) => [minion.id, reason, retryable]),
      [['b', '10-check: exit code 1', false]],
    );
    assert.deepEqual(await world.readAll(), [1, undefined, 1]);
    await assert.rejects(stat(world.getFolders('b').next));
    assert.deepEqual(store.listPendingHooks(), []);
  });

  test('runs minions concurrently, within one limit for all merger responses', async () => {
    await using world = await startWorld();
    let running = 0;
    let maxRunning = 0;
    const ready = async () => {
      running += 1;
      maxRunning = Math.max(maxRunning, running);
      await waitFor('a second one', () => maxRunning === 2);
      await setImmediate();
      running -= 1;
      return undefined;
    };
    const step = world.createStep(world.open(), { hasHooks, runNodeReady: ready }, 'g', { concurrency: 2 });
    await Promise.all([
      step.processBatch(buildCompiled(1)),
      step.processBatch(buildCompiled(1, [], ['d', 'e', 'f'])),
    ]);
    assert.equal(maxRunning, 2);
    assert.deepEqual(step.failed, []);
    assert.deepEqual(
      await Promise.all([...IDS, 'd', 'e', 'f'].map((id) => world.read(id))),
      [1, 1, 1, 1, 1, 1],
    );
  });

  test('only hook time counts toward the limit, and minions past it keep their policies and are retried', async (t) => {
    let nowMs = 0;
    t.mock.method(performance, 'now', () => nowMs);
    await using world = await startWorld();
    const store = world.open();
    const spend = (ms: number) => {
      nowMs += ms;
    };
    const step = world.createStep(
      store,
      { hasHooks, runNodeReady: async () => void spend(30), runNodeFinished: async () => void spend(50) },
      'g',
      { generationHooksMs: 50 },
    );
    spend(60);
    await step.processBatch(buildCompiled(1));
    assert.deepEqual(
      step.failed.map(({ minion, reason, retryable }) => [minion.id, reason, retryable]),
      [['c', "the generation's time limit for hooks was reached (GENERATION_HOOKS_MS)", true]],
    );
    assert.deepEqual(await world.readAll(), [1, 1, undefined]);
  });

  test('starts no more minions after the runner is told to stop', async () => {
    await using world = await startWorld();
    const stop = new AbortController();
    await world
      .createStep(world.open(), { hasHooks, runNodeReady: async () => void stop.abort() }, 'g', { stop })
      .processBatch(buildCompiled(1));
    assert.deepEqual(await world.readAll(), [1, undefined, undefined]);
  });

  test("retries after a merger's internal error", async () => {
    await using world = await startWorld();
    const step = world.createStep(world.open());
    const codes = ['internal', 'unavailable', 'too_large'] as const;
    await step.processBatch(
      codes.map((code, i) => ({ minion: buildMinion(`${IDS[i]}`), result: new ColonnadeError(code, 'x') })),
    );
    assert.deepEqual(
      step.failed.map(({ retryable }) => retryable),
      [true, true, false],
    );
  });

  test('the next generation runs the node-finished hooks that an interrupted one missed, under the original ID', async () => {
    await using world = await startWorld();
    const step = world.createStep(world.open(), { hasHooks, runNodeFinished: throwUnavailable });
    await assert.rejects(step.processBatch(buildCompiled(1)), { code: 'unavailable' });
    assert.deepEqual(world.ran, ['ready g a']);
    const next = world.open();
    await world.repair();
    const later = world.createStep(next, { hasHooks }, 'h');
    await later.runPendingHooks();
    assert.deepEqual(world.ran.splice(1), ['finished g a']);
    await later.runPendingHooks();
    await later.processBatch(buildCompiled(1));
    assert.deepEqual(world.ran.splice(1), ['ready h b', 'finished h b', 'ready h c', 'finished h c']);
  });
});
