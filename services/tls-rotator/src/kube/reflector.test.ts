import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import type { KubeClient } from './client.ts';
import { startReflector } from './reflector.ts';

test('reopens an idle watch without relisting or raising an alarm', async (t) => {
  t.mock.timers.enable({ apis: ['setInterval', 'Date'] });
  t.mock.method(performance, 'now', () => Date.now());
  const calls: string[] = [];
  const third = Promise.withResolvers<void>();
  const client = {
    request: async () => ({ metadata: { resourceVersion: '7' }, items: [] }),
    // With no events to send, the API server closes the watch when it times out.
    watch: async (
      _path: string,
      { resourceVersion, timeoutSeconds }: Record<string, string>,
      _onLine: unknown,
      signal: AbortSignal,
    ) => {
      calls.push(`watch from ${resourceVersion}`);
      if (calls.length <= 3) return t.mock.timers.tick(Number(timeoutSeconds) * 1000);
      third.resolve();
      await once(signal, 'abort');
    },
  } as unknown as KubeClient;
  await using _reflector = startReflector(client, {
    path: '/api/v1/namespaces',
    transform: (object) => object,
    onChange: () => {},
    relistMs: 60_000,
    silenceMs: 2000,
    telemetry: {
      relisted: () => calls.push('list'),
      watchSilent: () => calls.push('silent'),
      watchFailed: (_path, { message }) => calls.push(message),
    },
  });
  await third.promise;
  assert.deepEqual(calls, ['list', 'watch from 7', 'watch from 7', 'watch from 7']);
});
