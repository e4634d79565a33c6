import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type RebootScenario, simulateReboot } from './reboot.ts';

test('the duration of a reboot depends on its bottleneck: processes, cores or Salt', () => {
  const run = (overrides: Partial<RebootScenario>) =>
    simulateReboot({
      minions: 1000,
      workers: 10,
      saltMs: 0,
      stages: [{ ms: 2, processes: 1 }],
      machine: { cores: 8, ms: 2 },
      ...overrides,
    });
  assert.deepEqual(run({}), { seconds: 2, longestWaitMs: 20 });
  assert.deepEqual(run({ stages: [{ ms: 2, processes: 2 }] }), { seconds: 1, longestWaitMs: 10 });
  assert.deepEqual(run({ machine: { cores: 2, ms: 8 } }), { seconds: 4, longestWaitMs: 40 });
  assert.deepEqual(run({ saltMs: 98 }), { seconds: 9.92, longestWaitMs: 20 });
});
