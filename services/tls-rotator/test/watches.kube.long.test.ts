import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { after, before, describe, test } from 'node:test';
import { skipWithoutKube } from '@colonnade/test-support/find-kube';
import { findFreePort } from '@colonnade/test-support/free-port';
import { type Kube, startKube } from '@colonnade/test-support/kube';
import { type TempDir, tempDir } from '@colonnade/test-support/temp';
import {
  callOrThrow,
  createClusterAdmin,
  writeKubeconfig,
} from '@colonnade/test-support/tls-rotator/harness';
import { waitFor } from '@colonnade/test-support/wait-for';
import { createKubeClient, type KubeClient } from '../src/kube/client.ts';
import { type Reflector, startReflector } from '../src/kube/reflector.ts';

/** A proxy to the API server that can go silent, keeping connections open but forwarding nothing. */
async function startSilenceableProxy(
  targetPort: number,
): Promise<AsyncDisposable & { port: number; silence(): void }> {
  const pairs = new Set<[Socket, Socket]>();
  const server: Server = createServer((downstream) => {
    const upstream = connect(targetPort, '127.0.0.1');
    const pair: [Socket, Socket] = [downstream, upstream];
    pairs.add(pair);
    downstream.pipe(upstream).pipe(downstream);
    for (const socket of pair) {
      socket.on('error', () => {});
      socket.on('close', () => pairs.delete(pair));
    }
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  return {
    port: (server.address() as AddressInfo).port,
    silence() {
      for (const [downstream, upstream] of pairs) {
        downstream.unpipe(upstream);
        upstream.unpipe(downstream);
      }
    },
    async [Symbol.asyncDispose]() {
      for (const sockets of pairs) for (const socket of sockets) socket.destroy();
      server.close();
      await once(server, 'close');
    },
  };
}

type OpenOptions = {
  relistMs?: number;
  silenceMs?: number;
  wrap?: (real: KubeClient) => KubeClient;
};

describe('a reflector', { skip: await skipWithoutKube() }, () => {
  let dir: TempDir;
  let kube: Kube;
  let client: KubeClient;
  let calls: string[];
  const telemetry = {
    relisted: () => void calls.push('listed'),
    watchSilent: () => void calls.push('silent'),
    watchFailed: (_path: string, { code }: { code: string }) => void calls.push(code),
  };
  before(async () => {
    dir = await tempDir('watches');
    kube = await startKube();
  });
  after(async () => {
    await kube?.[Symbol.asyncDispose]();
    await dir?.[Symbol.asyncDispose]();
  });

  const open = async (url: string, { wrap = (real) => real, ...options }: OpenOptions = {}) => {
    calls = [];
    const file = await writeKubeconfig(dir.path, { url, ca: kube.ca, token: 'admin-token' });
    client = createKubeClient(file);
    return startReflector<string>(wrap(client), {
      path: '/api/v1/namespaces',
      transform: ({ metadata }) => metadata.resourceVersion,
      onChange: () => {},
      relistMs: 600_000,
      silenceMs: 60_000,
      telemetry,
      ...options,
    });
  };
  const waitForKey = (reflector: Reflector<string>, key: string) =>
    waitFor(key, () => reflector.get(key) !== undefined, { limitMs: 90_000 });
  const cluster = () => createClusterAdmin(kube.call);

  test('lists objects, follows changes and drops deleted ones', async () => {
    await using reflector = await open(kube.url);
    await reflector.synced;
    assert.ok(reflector.get('default'));
    await cluster().createNamespace('first');
    await waitForKey(reflector, 'first');
    assert.deepEqual(calls, ['listed']);
    client[Symbol.dispose]();
  });

  test('detects a watch that dies silently, and catches up on missed changes', async () => {
    await using proxy = await startSilenceableProxy(Number(new URL(kube.url).port));
    await using reflector = await open(`https://127.0.0.1:${proxy.port}`, { silenceMs: 1500 });
    await reflector.synced;
    proxy.silence();
    await cluster().createNamespace('meanwhile');
    await waitForKey(reflector, 'meanwhile');
    assert.ok(calls.includes('silent'), calls.join());
    client[Symbol.dispose]();
  });

  test('lists again when the relist interval has passed', async () => {
    await using reflector = await open(kube.url, { relistMs: 300 });
    await reflector.synced;
    await waitFor('more lists', () => calls.filter((entry) => entry === 'listed').length >= 3);
    client[Symbol.dispose]();
  });

  /**
   * Creates a CRD whose cache never becomes ready, because nothing converts its stored object. A new CRD is normally in
   * that state for only milliseconds.
   * @returns the API path of its objects
   */
  const makeUnreadyCrd = async (): Promise<string> => {
    const crds = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
    const group = 'colonnade.test';
    const name = 'late.colonnade.test';
    const schema = { openAPIV3Schema: { type: 'object' } };
    const version = (name: string, storage: boolean) => ({ name, served: true, storage, schema });
    await callOrThrow(kube.call, 'POST', crds, {
      metadata: { name },
      spec: {
        group,
        scope: 'Cluster',
        names: { kind: 'Late', plural: 'late' },
        versions: [version('v1', true)],
      },
    });
    const object = { apiVersion: `${group}/v1`, kind: 'Late', metadata: { name: 'one' } };
    await waitFor('the CRD', () => callOrThrow(kube.call, 'POST', `/apis/${group}/v1/late`, object));
    const clientConfig = { url: `https://127.0.0.1:${await findFreePort()}` };
    await cluster().merge(`${crds}/${name}`, {
      spec: {
        versions: [version('v1', false), version('v2', true)],
        conversion: { strategy: 'Webhook', webhook: { conversionReviewVersions: ['v1'], clientConfig } },
      },
    });
    return `/apis/${group}/v2/late`;
  };

  test('waits out the 429 from a cache that is not ready, as happens right after a CRD is created', async () => {
    const path = await makeUnreadyCrd();
    using adminClient = createKubeClient(
      await writeKubeconfig(dir.path, { url: kube.url, ca: kube.ca, token: 'admin-token' }),
    );
    const refusal = await waitFor('the 429', async () => {
      const watching = adminClient.watch(
        path,
        { resourceVersion: '1' },
        () => {},
        AbortSignal.timeout(10_000),
      );
      const error = await watching.catch((error) => error);
      assert.equal(error?.code, 'rate_limited');
      return error;
    });
    const pendingErrors = [refusal];
    // Make the reflector's first watch fail with the error that the API server just returned.
    const wrap = (real: KubeClient): KubeClient => ({
      ...real,
      watch: (...args) =>
        pendingErrors.length > 0 ? Promise.reject(pendingErrors.pop()) : real.watch(...args),
    });
    await using reflector = await open(kube.url, { wrap });
    await waitFor('the second list', () => calls.filter((entry) => entry === 'listed').length === 2);
    await cluster().createNamespace('after-refusal');
    await waitForKey(reflector, 'after-refusal');
    assert.deepEqual(calls, ['listed', 'rate_limited', 'listed']);
    client[Symbol.dispose]();
  });

  test('gets a 410 for an expired version, which leads to a new list', async () => {
    await using reflector = await open(kube.url);
    await reflector.synced;
    const [, version = ''] = [...reflector.entries()].find(([name]) => name === 'default') ?? [];
    await cluster().createNamespace('before');
    await kube.restartApiserver();
    await cluster().createNamespace('afterwards');
    const lines: string[] = [];
    const recordLine = (line: string) => void lines.push(line);
    const query = { resourceVersion: version };
    await client
      .watch('/api/v1/namespaces', query, recordLine, AbortSignal.timeout(30_000))
      .catch(({ code }: { code: string }) => recordLine(code));
    assert.match(lines.join(), /"code":410|expired/u);
    for (const name of ['before', 'afterwards']) await waitForKey(reflector, name);
    client[Symbol.dispose]();
  });

  test('lists again immediately after a 410, and continues from there', async () => {
    await using first = await open(kube.url);
    await first.synced;
    const real = client;
    let isStale = true;
    const responses: string[] = [];
    // Simulate a watch that resumes too late, so that the API server itself reports the version as gone.
    client = {
      ...real,
      watch: (path, query, onLine, signal) => {
        const resourceVersion = isStale ? '1' : (query.resourceVersion ?? '');
        isStale = false;
        const recordLine = (line: string) => {
          responses.push(line);
          onLine(line);
        };
        return real.watch(path, { ...query, resourceVersion }, recordLine, signal);
      },
    };
    calls = [];
    await using reflector = startReflector<string>(client, {
      path: '/api/v1/namespaces',
      transform: ({ metadata }) => metadata.resourceVersion,
      onChange: () => {},
      relistMs: 600_000,
      silenceMs: 60_000,
      telemetry,
    });
    await waitFor('the second list', () => calls.filter((entry) => entry === 'listed').length === 2);
    assert.match(responses.join(), /"code":410|Expired/u);
    await cluster().createNamespace('after-gone');
    await waitForKey(reflector, 'after-gone');
    assert.deepEqual(calls, ['listed', 'listed']);
    real[Symbol.dispose]();
  });
});
