import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decode } from '../bus/codec.ts';
import { type AnyEventType, EVENT_DATA_SCHEMAS } from './data.ts';

/** Events from the first release, for the types that have gained fields since. */
const FIRST_RELEASE_EVENTS: [AnyEventType, string][] = [
  ['collection.updated', '{"id":"web","name":"Web","owner":"ann","parent_id":null}'],
  ['master.updated', '{"envs":[],"id":"east","on_unknown_minion":"register"}'],
  ['minion.deleted', '{"collections":[],"id":"web-1","master":"east","registered_by":"ann"}'],
];

test('reads data that lacks the fields added in later releases', () => {
  for (const [type, text] of FIRST_RELEASE_EVENTS)
    assert.deepEqual(decode(EVENT_DATA_SCHEMAS[type], text), JSON.parse(text), type);
});

test('unknown fields are ignored, at every depth', () => {
  const location = { tgt_type: 'root', tgt_id: 'root', pillarenv: 'base', name: 'motd' };
  const currentData = { pid: 'p', ...location, is_secret: false, from: location };
  const futureData = { ...currentData, reason: 'new', from: { ...location, owner: 'ann' } };
  assert.deepEqual(decode(EVENT_DATA_SCHEMAS['pillar.moved'], JSON.stringify(futureData)), currentData);
});
