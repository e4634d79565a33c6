import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ParsedEvent } from './parse-message.ts';
import { isRecurringWrite } from './recurring.ts';

const CLUSTER = { 'colonnade/cluster': 'prod' };

function isRecurringRequest(request: string, annotations: object, code = 200): boolean {
  const [username, verb, resource] = request.split(' ');
  const event = {
    requestURI: '/',
    verb,
    user: { username },
    objectRef: { resource },
    responseStatus: { code },
    annotations,
  };
  return isRecurringWrite(event as unknown as ParsedEvent);
}

test('only successful writes that programs repeat by themselves are recurring', () => {
  assert.ok(isRecurringRequest('master create inventories', { 'colonnade/unchanged': 'true' }));
  assert.ok(isRecurringRequest('service:shop create events/ack', {}));
  assert.ok(isRecurringRequest('system:kube-scheduler update leases', CLUSTER));
  assert.ok(isRecurringRequest('system:node:a patch nodes/status', CLUSTER));

  assert.ok(!isRecurringRequest('master create inventories', {}));
  assert.ok(!isRecurringRequest('service:shop create events', {}, 403));
  assert.ok(!isRecurringRequest('system:kube-scheduler update leases', CLUSTER, 409));
  assert.ok(!isRecurringRequest('system:kube-scheduler delete leases', CLUSTER));
  assert.ok(!isRecurringRequest('system:node:a update secrets', CLUSTER));
  assert.ok(!isRecurringRequest('admin patch nodes/status', CLUSTER));
  assert.ok(!isRecurringRequest('system:anonymous create events', CLUSTER));
  assert.ok(!isRecurringRequest('system:anonymous update leases', CLUSTER));
  assert.ok(!isRecurringRequest('system:admin patch endpoints', CLUSTER));
  assert.ok(!isRecurringRequest('admin update secrets', { ...CLUSTER, 'colonnade/unchanged': 'true' }));
});
