import assert from 'node:assert/strict';
import { test } from 'node:test';
import { maskCredentials } from './mask-credentials.ts';

test("masks a mutating webhook's patch of a Secret, and keeps labels and the reason for a refusal", () => {
  const patch = 'patch.webhook.admission.k8s.io/round_0_index_0';
  const harmlessEvent = {
    objectRef: { resource: 'secrets' },
    requestObject: [{ op: 'add', path: '/metadata/labels/team', value: 'shop' }],
    responseStatus: { code: 403n, message: 'ann may not patch secrets' },
  };
  assert.deepEqual(
    maskCredentials({ ...harmlessEvent, annotations: { [patch]: 'hunter2', other: 'kept' } }),
    {
      ...harmlessEvent,
      annotations: { [patch]: '*******', other: 'kept' },
    },
  );
});

test('leaves other resources alone', () => {
  for (const resource of ['configmaps', 'serviceaccounts']) {
    const event = { objectRef: { resource }, requestObject: { data: { token: 'plain' } } };
    assert.equal(maskCredentials(event), event);
  }
});
