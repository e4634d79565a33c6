// A master that is already in use brings its whole fleet, and Colonnade first hears of each minion when it refreshes.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LIMITS } from '@colonnade/contracts';
import { startTestStack } from '@colonnade/test-support/stack';

/** A large master's `worker_threads`. */
const WORKERS = 32;

test('no default limit refuses the first refresh of a full master', async () => {
  await using world = await startTestStack();
  const bridge = world.bridge(await world.addMaster('m1'));
  const minions = Array.from({ length: LIMITS.minionsPerMaster }, (_, index) => `host-${index}`).values();
  const refresh = (minionId: string) => bridge.requestPillar({ minionId, pillarenv: 'auto' });
  const work = async () => {
    for (const minion of minions) {
      const reply = await refresh(minion);
      assert.ok(reply.ok, `${minion}: ${JSON.stringify(reply)}`);
    }
  };
  await Promise.all(Array.from({ length: WORKERS }, work));

  assert.match(JSON.stringify(await refresh('one-too-many')), /cannot register more automatically/u);
});
