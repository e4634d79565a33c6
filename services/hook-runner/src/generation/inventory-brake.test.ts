import assert from 'node:assert/strict';
import { test } from 'node:test';
import { cloudEventType } from '@colonnade/contracts';
import { createInventoryBrake } from './inventory-brake.ts';

function prepare() {
  let minutes = 0;
  let clock = 0;
  const computeDelayMs = createInventoryBrake(() => minutes * 60_000);
  /** Makes one write after a pause, and returns its delay in minutes. Without an agent, it is not an inventory. */
  return (pause: number, agent?: string, subject = 'web') => {
    minutes += pause;
    const event = { subject, clock: String(++clock), data: { facts: { agent_type: agent ?? '' } } };
    if (agent !== undefined) computeDelayMs({ ...event, type: cloudEventType('minion.inventory-received') });
    const updated = { ...event, type: cloudEventType('minion.updated') };
    const delayMs = computeDelayMs(updated);
    assert.equal(computeDelayMs(updated), delayMs);
    return delayMs === undefined ? 'never' : delayMs / 60_000;
  };
}

test("a minion's own changes wait longer and longer, until they stop", () => {
  const write = prepare();
  const delays = [0, 0, 0, 0, 1, 4, 16, 5, 50, 66].map((pause) => write(pause, 'salt'));
  assert.deepEqual(delays, [0, 0, 0, 1, 4, 16, 55, 50, 55, 0]);
});

test('a loop ends, and each later change causes only one generation', () => {
  const write = prepare();
  const delays = [0, 0, 0, 0, 1, 4, 16, 55, 120, 55, 120, 66].map((pause) => write(pause, 'salt'));
  assert.deepEqual(delays, [0, 0, 0, 1, 4, 16, 55, 'never', 55, 'never', 55, 0]);
});

test('other writes, other agents and other minions never wait', () => {
  const write = prepare();
  for (let count = 0; count < 4; count++) write(0, 'salt');
  assert.deepEqual([write(0), write(0, 'cmdb'), write(0, 'salt', 'db'), write(0, 'salt')], [0, 0, 0, 1]);
});
