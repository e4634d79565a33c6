import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ParsedEvent } from './read-message.ts';
import { isRecurring } from './recurring.ts';

const CLUSTER = { 'colonnade/cluster': 'prod' };

function recurs(request: string, annotations: object, code = 200): boolean {
  const [username, verb, resource] = request.split(' ');
  const event = {
    requestURI: '/',
    verb,
    user: { username },
    objectRef: { resource },
    responseStatus: { code },
    annotations,
  };
  return isRecurring(event as unknown as ParsedEvent);
}

test('only successful writes that programs repeat by themselves are recurring', () => {
  assert.ok(recurs('master create inventories', { 'colonnade/unchanged': 'true' }));
  assert.ok(recurs('service:shop create events/ack', {}));
  assert.ok(recurs('system:kube-scheduler update leases', CLUSTER));
  assert.ok(recurs('system:node:a patch nodes/status', CLUSTER));

  assert.ok(!recurs('master create inventories', {}));
  assert.ok(!recurs('service:shop create events', {}, 403));
  assert.ok(!recurs('system:kube-scheduler update leases', CLUSTER, 409));
  assert.ok(!recurs('system:kube-scheduler delete leases', CLUSTER));
  assert.ok(!recurs('system:node:a update secrets', CLUSTER));
  assert.ok(!recurs('admin patch nodes/status', CLUSTER));
  assert.ok(!recurs('system:anonymous create events', CLUSTER));
  assert.ok(!recurs('system:anonymous update leases', CLUSTER));
  assert.ok(!recurs('system:admin patch endpoints', CLUSTER));
  assert.ok(!recurs('admin update secrets', { ...CLUSTER, 'colonnade/unchanged': 'true' }));
});
