import assert from 'node:assert/strict';
import { test } from 'node:test';
import { listServerWarnings } from './server.ts';

test('a cluster needs a later version than a single server', () => {
  const server = { version: '2.11.0', max_payload: 4 };
  assert.deepEqual(listServerWarnings(server, 4), []);
  assert.match(listServerWarnings({ ...server, cluster: 'east' }, 4).join(), /install 2\.15\.3 or later/u);
});

test('an old version and a small max_payload are reported together', () => {
  assert.match(
    listServerWarnings({ version: '2.9.25', max_payload: 1 }, 4).join(),
    /install 2\.11\.0.*max_payload/u,
  );
});
