import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { OutsideServiceRecord } from '@colonnade/estate-store';
import { checkServiceEvent, type IncomingEvent } from './publish.ts';

test('the refusal of an undeclared type names it, and the types that are declared', async () => {
  const service = { id: 'shop', types: [{ type: 'order.placed' }] } as unknown as OutsideServiceRecord;
  const incoming = { event: { id: '1', type: 'order.created' }, dataJson: 'null' } as IncomingEvent;
  await assert.rejects(
    checkServiceEvent({ findViolations: () => assert.fail() }, 'shop', service, incoming),
    {
      code: 'forbidden',
      reason: 'event_type_refused',
      message: /^type: "order\.created" is not declared, .* Its types: order\.placed\. /u,
    },
  );
});
