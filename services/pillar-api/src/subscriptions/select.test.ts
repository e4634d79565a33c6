import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { StoredMessage } from '@colonnade/bus';
import { serviceEventSubject } from '@colonnade/contracts';
import { selectEvents } from './select.ts';

test('a message is parsed once, however many subscribers get it', () => {
  const payload = Buffer.from(JSON.stringify({ id: '1', type: 'sold' }));
  const message = { subject: serviceEventSubject('shop', 'sold'), payload } as unknown as StoredMessage;
  const select = (pattern: string) => selectEvents({ events: [pattern] }, [message], () => [])[0]?.event;
  assert.equal(select('shop:sold')?.type, 'sold');
  assert.equal(select('shop:*'), select('shop:sold'));
});
