import assert from 'node:assert/strict';
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import type { Clock, EstateReader, EstateStore } from '@colonnade/estate-store';
import * as h from '@colonnade/test-support/estate-store/harness';
import { toPlain } from '@colonnade/value';
import { getLeftCounter, getRightCounter, LANES, prepareLanes, stepEnv, stepPid } from './crash-writer.ts';

const KILLS = 6;

type Ack = { lane: number; step: number; tick: number };

async function* readAcks(child: ChildProcess): AsyncGenerator<Ack> {
  assert.ok(child.stdout !== null);
  for await (const line of createInterface({ input: child.stdout })) {
    // The last line of a killed process may be cut off.
    const match = /^(\d+) (\d+) (\d+)$/u.exec(line);
    if (match !== null) yield { lane: Number(match[1]), step: Number(match[2]), tick: Number(match[3]) };
  }
}

/** Kills the child after `count` acknowledgements. Returns all of them, including those in flight at the time. */
async function killAfter(child: ChildProcess, count: number): Promise<Ack[]> {
  const exited = once(child, 'exit');
  const acks: Ack[] = [];
  for await (const ack of readAcks(child)) {
    acks.push(ack);
    if (acks.length === count) child.kill('SIGKILL');
  }
  await exited;
  assert.equal(child.signalCode, 'SIGKILL', 'the writer ran until it was killed');
  return acks;
}

/**
 * Checks that every acknowledged step is complete, that no step is partial, and that the clock, rows, versions, events
 * and changes agree.
 */
async function checkEstate(
  store: EstateStore,
  acked: ReadonlyMap<number, number>,
  since: Clock,
): Promise<void> {
  const scopes = LANES.flatMap((lane) => [
    getLeftCounter(lane).pillarenv,
    getRightCounter(lane).pillarenv,
    stepEnv(lane),
  ]);
  const snapshot = await h.takeSnapshot(store, { since, scopes });
  const outbox = await store.readOutbox(100_000);
  assert.deepEqual(
    outbox.map(({ tick }) => tick),
    Array.from({ length: snapshot.clock.tick }, (_, i) => i + 1),
  );
  assert.deepEqual(new Set(snapshot.changed), new Set(scopes.map((scope) => `scope:${scope}`)));
  for (const lane of LANES) {
    const steps = Number(snapshot.scopes.get(getLeftCounter(lane).pillarenv)?.[0]?.value);
    const last = acked.get(lane) ?? 0;
    assert.ok(steps === last || steps === last + 1, `lane ${lane}: ${last} acknowledged, ${steps} there`);
    assert.equal(snapshot.scopes.get(getRightCounter(lane).pillarenv)?.[0]?.value, BigInt(steps));
    const numbers = Array.from({ length: steps }, (_, i) => i + 1);
    const pids = snapshot.scopes.get(stepEnv(lane))?.map(({ pid }) => pid);
    assert.deepEqual(pids?.toSorted(), numbers.map((i) => stepPid(lane, i)).sort());
    for (const { pid } of [getLeftCounter(lane), getRightCounter(lane)]) {
      const versions = await store.listVersions(pid);
      assert.deepEqual(
        versions.map(({ value }) => value),
        [0n, ...numbers.map(BigInt)],
      );
      const events = outbox.filter(({ data }) => (toPlain(data) as { lane: number }).lane === lane);
      assert.deepEqual(
        versions.slice(1).map(({ tick }) => tick),
        events.map(({ tick }) => tick),
      );
    }
  }
}

export function testCrashes(create: h.CreateHarness): void {
  test('a writer killed with -9 at any moment loses no acknowledged write and leaves no partial one', async () => {
    await using harness = await create();
    const acked = new Map<number, number>();
    const since = await (async () => {
      await using store = await harness.openStore();
      await prepareLanes(store);
      return (await h.takeSnapshot(store)).clock;
    })();
    for (let round = 0; round < KILLS; round++) {
      const count = 5 + Math.floor(Math.random() * 120);
      for (const { lane, step } of await killAfter(harness.spawnWriter(), count)) acked.set(lane, step);
      await using store = await harness.openStore();
      await checkEstate(store, acked, since);
      // An unacknowledged write may have been committed, so the next round starts from the stored value.
      for (const lane of LANES)
        acked.set(lane, Number((await store.getPillar(getLeftCounter(lane).pid))?.value));
    }
  });

  test('an open store and reader keep working after another writer is killed', async () => {
    await h.withStore(create, async (store, harness) => {
      await prepareLanes(store);
      await using reader = await harness.openReader();
      const acks = await killAfter(harness.spawnWriter(), 20);
      const { clock } = await h.takeSnapshot(reader);
      assert.ok(clock.tick >= Math.max(...acks.map(({ tick }) => tick)));
      assert.equal(await h.writeTick(store, h.createPillar('after')), clock.tick + 1);
      assert.equal((await h.takeSnapshot(reader)).clock.tick, clock.tick + 1);
    });
  });

  test("a reader sees another process's write as soon as it is acknowledged, and never sees half a batch", async () => {
    await h.withStore(create, async (store, harness) => {
      await prepareLanes(store);
      await using reader = await harness.openReader();
      const child = harness.spawnWriter();
      const exited = once(child, 'exit');
      let ackCount = 0;
      for await (const { lane, step, tick } of readAcks(child)) {
        // The writer is far ahead by now, and each check takes longer than the last.
        if (ackCount++ >= 300) child.kill('SIGKILL');
        else await assertFreshAndAtomic(reader, lane, step, tick);
      }
      await exited;
      assert.ok(ackCount >= 300);
    });
  });
}

async function assertFreshAndAtomic(
  reader: EstateReader,
  lane: number,
  step: number,
  tick: number,
): Promise<void> {
  const left = getLeftCounter(lane);
  const right = getRightCounter(lane);
  const snapshot = await h.takeSnapshot(reader, { scopes: [left.pillarenv, right.pillarenv, stepEnv(lane)] });
  const leftPillar = snapshot.scopes.get(left.pillarenv)?.[0];
  const rightPillar = snapshot.scopes.get(right.pillarenv)?.[0];
  assert.ok(
    snapshot.clock.tick >= tick && Number(leftPillar?.value) >= step,
    'as new as its acknowledgement',
  );
  assert.deepEqual(
    [rightPillar?.value, rightPillar?.tick],
    [leftPillar?.value, leftPillar?.tick],
    'both scopes of a batch or none',
  );
  const ticks = [...snapshot.scopes.values()].flat().map((pillar) => pillar.tick);
  assert.ok(Math.max(...ticks) <= snapshot.clock.tick, 'nothing newer than the clock it is given with');
  assert.equal(snapshot.scopes.get(stepEnv(lane))?.length, Number(leftPillar?.value));
}
