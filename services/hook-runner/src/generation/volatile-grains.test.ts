import assert from 'node:assert/strict';
import { test } from 'node:test';
import { cloudEventType } from '@colonnade/contracts';
import { createVolatileGrainDetector } from './volatile-grains.ts';

function prepare() {
  let minutes = 0;
  let clock = 0;
  let lastSite = 'ber';
  const isVolatile = createVolatileGrainDetector(() => minutes * 60_000);
  /** Makes one write after a pause in minutes. */
  return (pause: number, { subject = 'web', site = 'ber', agent = 'salt', isInventory = true } = {}) => {
    minutes += pause;
    const data = { facts: { agent_type: agent } };
    const event = { subject, clock: String(++clock), data };
    if (isInventory) isVolatile({ ...event, type: cloudEventType('minion.inventory-received') });
    const updated = { ...event, type: cloudEventType('minion.updated') };
    // If a pillar refers to the grain, an event with the old collections comes first.
    const results = [lastSite, site].map((id) => isVolatile({ ...updated, data: { collections: [id] } }));
    lastSite = site;
    return results.every(Boolean);
  };
}

test('a grain is volatile from its fourth change in a row, until it rests for an hour', () => {
  const write = prepare();
  const writeAfter = (...pauses: number[]) => pauses.map((pause) => write(pause));
  assert.deepEqual(writeAfter(0, 0, 0, 0, 30, 59), [false, false, false, true, true, true]);
  assert.deepEqual(writeAfter(61, 11, 11, 11, 11), [false, false, false, false, false]);
});

test('other collections, writes, programs and minions are not volatile', () => {
  for (const other of [{ site: 'ams' }, { isInventory: false }, { agent: 'cmdb' }, { subject: 'db' }]) {
    const write = prepare();
    for (let count = 0; count < 3; count++) write(0);
    assert.deepEqual([write(0), write(0, other)], [true, false]);
  }
});

test('a return to earlier collections is not volatile, unless the minion keeps moving back and forth', () => {
  const write = prepare();
  for (const site of ['ber', 'ams']) for (let count = 0; count < 5; count++) write(0, { site });
  const results = ['ber', 'ams', 'ber', 'ams'].map((site) => write(0, { site }));
  assert.deepEqual(results, [false, false, true, true]);
});
