import assert from 'node:assert/strict';
import { test } from 'node:test';
import { buildWebhookBody, type WebhookFormat } from './formats.ts';

const ITEMS = [
  { bytes: Buffer.from('{"n":9007199254740993}'), time: '2026-01-31T12:00:00.250100Z' },
  { bytes: Buffer.from('{\r\n"text":"a\\nb"}'), time: 'not a time' },
];

function build(format: WebhookFormat): [string, string] {
  const { contentType, bytes } = buildWebhookBody(format, ITEMS);
  return [contentType, Buffer.from(bytes).toString()];
}

test('NDJSON has one line for each record, even if the record came with line breaks', () => {
  assert.deepEqual(build('ndjson'), ['application/x-ndjson', '{"n":9007199254740993}\n{  "text":"a\\nb"}\n']);
});

test("Splunk's format wraps each record, with its time in seconds if it has one", () => {
  assert.deepEqual(build('splunk'), [
    'application/json',
    '{"time":1769860800.25,"event":{"n":9007199254740993}}\n{"event":{  "text":"a\\nb"}}\n',
  ]);
});
