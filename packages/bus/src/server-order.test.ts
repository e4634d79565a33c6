import assert from 'node:assert/strict';
import { test } from 'node:test';
import { orderServersLocalFirst } from './server-order.ts';

const SERVERS = ['tls://a.example:4222', 'tls://B.example:4222', '10.0.0.3:4222'];
const firstChoices = (host: string) =>
  new Set(Array.from({ length: 200 }, () => orderServersLocalFirst(SERVERS, host)[0]));

test("a client tries its own host's server first, and keeps the others", () => {
  assert.deepEqual(firstChoices('b.example'), new Set([SERVERS[1]]));
  assert.deepEqual(firstChoices('10.0.0.3'), new Set([SERVERS[2]]));
  assert.deepEqual(orderServersLocalFirst(SERVERS, 'b.example').sort(), SERVERS.toSorted());
});

test('clients on a host without a server spread over all servers', () => {
  assert.deepEqual(firstChoices('d.example'), new Set(SERVERS));
});
