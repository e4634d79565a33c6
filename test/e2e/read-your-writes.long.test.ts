import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import type { BridgeClient } from '@colonnade/embedded';
import { getCaseCount } from '@colonnade/test-support/generated-cases';
import { createEstateWriter, startTestStack, type TestStack } from '@colonnade/test-support/stack';
import { type Value, valuesEqual } from '@colonnade/value';

const PAIRS = getCaseCount(1000, 100);
const root = { tgt_type: 'root' };

describe('a merge that starts after a write was acknowledged returns that write, on every merger', () => {
  let stack: TestStack;
  let bridge: BridgeClient;
  let staleCount = 0;

  before(async () => {
    stack = await startTestStack({ mergers: 2 });
    bridge = stack.bridge(await stack.addMaster('m1'));
  });
  after(async () => stack[Symbol.asyncDispose]());

  async function fetchMerged(minionId: string): Promise<{ [name: string]: Value }> {
    const reply = await bridge.requestPillar({ minionId, pillarenv: 'auto', ttlMs: 5000 });
    assert.ok(reply.ok, JSON.stringify(reply.ok ? '' : reply.error));
    return reply.pillar as { [name: string]: Value };
  }

  /** Each request goes to whichever merger is free, so several concurrent requests reach both. */
  async function checkEveryMerger(isFresh: (pillar: { [name: string]: Value }) => boolean): Promise<void> {
    const pillars = await Promise.all([fetchMerged('web'), fetchMerged('web'), fetchMerged('web')]);
    staleCount += pillars.filter((pillar) => !isFresh(pillar)).length;
  }

  test(`${PAIRS} writes of all kinds, each followed by merges`, async () => {
    const write = createEstateWriter(stack.api);
    const collections = ['c0', 'c1', 'c2', 'c3'];
    for (const id of collections) {
      await write.collection(id);
      await write.pillar({ tgt_type: 'collection', collection_id: id }, 'from', id);
      await write.pillar({ tgt_type: 'collection', collection_id: id }, `only_${id}`, true);
    }
    await write.minion('m1', 'web', ['c0']);
    const counter = await write.pillar(root, 'counter', -1n);
    const parents = new Map<string, string | null>(collections.map((id) => [id, null]));
    let member = 'c0';
    for (let i = 0; i < PAIRS; i++) {
      const step = i % 10;
      if (step < 6) {
        const value = BigInt(i);
        await write.update(counter.pid, value);
        await checkEveryMerger((pillar) => pillar.counter === value);
      } else if (step === 6) {
        member = collections[Math.floor(i / 10) % collections.length] as string;
        await write.minion('m1', 'web', [member]);
        await checkEveryMerger((pillar) => pillar.from === member);
      } else if (step === 7) {
        const moved = member;
        const target = collections.find(
          (candidate) => candidate !== moved && parents.get(candidate) === null,
        ) as string;
        parents.set(moved, target);
        await write.moveCollection(moved, target);
        await checkEveryMerger((pillar) => pillar[`only_${target}`] === true);
        await write.moveCollection(moved, null);
        parents.set(moved, null);
        await checkEveryMerger((pillar) => pillar[`only_${target}`] === undefined);
      } else if (step === 8) {
        const createdPillar = await write.pillar(
          { tgt_type: 'minion', master: 'm1', minion_id: 'web' },
          'own',
          { n: BigInt(i) },
          true,
        );
        await checkEveryMerger((pillar) => valuesEqual(pillar.own ?? null, { n: BigInt(i) }));
        await write.remove(createdPillar.pid);
      } else {
        await checkEveryMerger((pillar) => pillar.own === undefined);
      }
    }
    assert.equal(staleCount, 0);
    for (const merger of stack.stack.mergers) {
      const metrics = await (await fetch(`${merger.url}/metrics`)).text();
      const okCountMatch = /^colonnade_merger_requests_total\{[^}]*"ok"[^}]*\} (\d+)/mu.exec(metrics);
      assert.ok(Number(okCountMatch?.[1]) > PAIRS / 2, `one merger answered only ${okCountMatch?.[1]}`);
    }
  });
});
