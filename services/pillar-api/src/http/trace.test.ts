import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTracer } from '@colonnade/service-kit/spans';
import Fastify from 'fastify';
import { traceRequests } from './trace.ts';

test('a span has the scheme and the path, but neither the query nor a path that matches no route', async () => {
  const spanUrls: unknown[] = [];
  setTracer({
    start(_name, { attributes = {} }) {
      spanUrls.push([attributes['url.scheme'], attributes['url.path']]);
      return { run: (work) => work(), end() {} };
    },
    current: () => undefined,
    annotate() {},
  });
  await using app = Fastify();
  traceRequests(app, []);
  app.get('/masters/:id', async () => ({}));
  await app.inject('/masters/east?cursor=abc');
  await app.inject('/pasted-by-mistake');
  assert.deepEqual(spanUrls, [
    ['http', '/masters/east'],
    ['http', 'REDACTED'],
  ]);
});
