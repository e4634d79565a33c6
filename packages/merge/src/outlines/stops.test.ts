import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EXPORT_STOP_PILLAR, joinOutline, type TgtType } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/contracts/records';
import type { Value } from '@colonnade/value';
import { buildGenerateMarker } from '@colonnade/value/outline';
import { isStopActive } from './stops.ts';

const SEALED = { $enc: { ct_b64: 'AA' } };
const PASSWORD_PATH = ['db', 'password'];

const buildLayer = (tgtType: TgtType, value: Value, isSecret = false) =>
  ({ tgtType, value, isSecret }) as PillarRecord;

function buildGeneratedLayer(recipe: Record<string, Value>): PillarRecord {
  const value = { password: buildGenerateMarker(recipe, { id: '00000000000a' }) };
  return buildLayer('root', joinOutline(SEALED, { value, hidden: false }), true);
}

/** Whether a stop on this path applies to a minion that has these layers of `db`. */
function isStopped(path: readonly string[], ...layers: PillarRecord[]): boolean {
  const stop = { name: EXPORT_STOP_PILLAR, keys: ['differs between minions', ...path] };
  return isStopActive(stop, (name) => (name === 'db' ? { name, strategy: 'deep', layers } : undefined));
}

test('a value that minions share does not lift a stop', () => {
  for (const tgtType of ['root', 'collection'] as const) {
    assert.equal(isStopped(PASSWORD_PATH, buildLayer(tgtType, { password: 'shared' })), true);
    assert.equal(isStopped(PASSWORD_PATH, buildLayer(tgtType, SEALED, true)), true);
  }
  assert.equal(isStopped(PASSWORD_PATH, buildGeneratedLayer({})), true);
});

test("a minion's own value lifts a stop, whether it is plain, secret or generated", () => {
  const sharedLayer = buildLayer('root', { password: 'shared' });
  assert.equal(isStopped(PASSWORD_PATH, sharedLayer, buildLayer('minion', { password: 'own' })), false);
  assert.equal(isStopped(PASSWORD_PATH, buildLayer('minion', SEALED, true)), false);
  assert.equal(isStopped(PASSWORD_PATH, buildGeneratedLayer({ per: 'minion' })), false);
});

test("a minion's own value does not lift a stop on another path, or one without a path", () => {
  for (const path of [['db', 'user'], ['cache', 'password'], []])
    assert.equal(isStopped(path, buildLayer('minion', { password: 'own' })), true, path.join(':'));
});
