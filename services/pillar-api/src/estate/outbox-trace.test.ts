import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readTraceContext } from '@colonnade/contracts';
import type { OutboxRow } from '@colonnade/estate-store';
import { splitTrace, withTrace } from './outbox-trace.ts';

const traceparent = `00-${'a'.repeat(32)}-${'b'.repeat(16)}-01`;

test('a row keeps its whole trace in one field, which earlier relays can read as a traceparent', () => {
  const row = { type: 'pillar.created', data: { name: 'a' } } as unknown as OutboxRow;
  for (const trace of [{ traceparent }, { traceparent, tracestate: 'a-b=1 2,c=3' }]) {
    const [stored] = withTrace([row], trace);
    assert.deepEqual(splitTrace({ ...row, ...stored }), { row, trace });
    assert.deepEqual(readTraceContext(stored?.data as Record<string, string>), { traceparent });
  }
});
