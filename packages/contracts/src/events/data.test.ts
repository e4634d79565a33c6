import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decode } from '../bus/codec.ts';
import { type AnyEventType, EVENT_DATA } from './data.ts';

/** Events from the first release, for the types that have gained fields since. */
const EARLIER: [AnyEventType, string][] = [
  ['collection.updated', '{"id":"web","name":"Web","owner":"ann","parent_id":null}'],
  ['master.updated', '{"envs":[],"id":"east","on_unknown_minion":"register"}'],
  ['minion.deleted', '{"collections":[],"id":"web-1","master":"east","registered_by":"ann"}'],
];

test('reads data that lacks the fields added in later releases', () => {
  for (const [type, text] of EARLIER)
    assert.deepEqual(decode(EVENT_DATA[type], text), JSON.parse(text), type);
});

test('unknown fields are ignored, at every depth', () => {
  const place = { tgt_type: 'root', tgt_id: 'root', pillarenv: 'base', name: 'motd' };
  const known = { pid: 'p', ...place, is_secret: false, from: place };
  const later = { ...known, reason: 'new', from: { ...place, owner: 'ann' } };
  assert.deepEqual(decode(EVENT_DATA['pillar.moved'], JSON.stringify(later)), known);
});
