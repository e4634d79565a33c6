import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readTraceContext } from './trace-context.ts';

const traceparent = `00-${'a'.repeat(32)}-${'b'.repeat(16)}-01`;
const readState = (tracestate: string) => readTraceContext({ traceparent, tracestate })?.tracestate;
const buildEntry = (key: string, length: number) => `${key}=`.padEnd(length, 'x');

test('a tracestate that fits is unchanged, and one that is unsafe in a header is dropped', () => {
  for (const state of ['a=1 2, b=3', buildEntry('a', 512)]) assert.equal(readState(state), state);
  for (const state of ['', '\t', 'a=1\r\n,b=2', 'a=é', 'a=1\t2']) assert.equal(readState(state), undefined);
});

test('tabs may surround the entries of a tracestate', () => {
  assert.equal(readState('a=1\t,\tb=2'), 'a=1,b=2');
});

test('a long tracestate loses whole entries: oversized ones first, and then the last', () => {
  const entries = [...'abcdef'].map((key) => buildEntry(key, 100));
  assert.equal(readState([buildEntry('z', 129), ...entries].join()), entries.slice(0, 5).join());
  assert.equal(readState(buildEntry('a', 513)), undefined);
});
