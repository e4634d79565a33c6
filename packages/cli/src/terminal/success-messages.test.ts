import assert from 'node:assert/strict';
import { test } from 'node:test';
import { getSuccessMessageFormatter } from './success-messages.ts';

test('an acknowledgment asks for another only while the emergency is still waiting', () => {
  const call = [{ path: ['proposal', 'acknowledge'] }, { args: { id: 'e1' } }];
  const formatConfirmation = getSuccessMessageFormatter(
    ...(call as unknown as Parameters<typeof getSuccessMessageFormatter>),
  );
  assert.equal(formatConfirmation?.({ state: 'overridden', waiting: false }), 'Acknowledged emergency e1');
  assert.equal(
    formatConfirmation?.({ state: 'overridden', waiting: true }),
    'Acknowledged emergency e1; it still needs another acknowledgment',
  );
});
