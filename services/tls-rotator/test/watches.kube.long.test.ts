import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { after, before, describe, test } from 'node:test';
import { skipWithoutKube } from '../../../test/support/find-kube.ts';
import { freePort } from '../../../test/support/free-port.ts';
import { type Kube, startKube } from '../../../test/support/kube.ts';
import { type TempDir, tempDir } from '../../../test/support/temp.ts';
import { waitFor } from '../../../test/support/wait-for.ts';
import { createKubeClient, type KubeClient } from '../src/kube/client.ts';
import { type Reflector, startReflector } from '../src/kube/reflector.ts';
import { createCluster, must, writeKubeconfig } from './support.ts';

/** A proxy to the API server that can go silent, keeping connections open but forwarding nothing. */
async function startSilentWay(target: number): Promise<AsyncDisposable & { port: number; silence(): void }> {
  const pairs = new Set<[Socket, Socket]>();
  const server: Server = createServer((near) => {
    const far = connect(target, '127.0.0.1');
    const pair: [Socket, Socket] = [near, far];
    pairs.add(pair);
    near.pipe(far).pipe(near);
    for (const socket of pair) {
      socket.on('error', () => {});
      socket.on('close', () => pairs.delete(pair));
    }
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  return {
    port: (server.address() as AddressInfo).port,
    silence() {
      for (const [near, far] of pairs) {
        near.unpipe(far);
        far.unpipe(near);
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
  let seen: string[];
  const watcher = {
    relisted: () => void seen.push('listed'),
    watchSilent: () => void seen.push('silent'),
    watchFailed: (_path: string, { code }: { code: string }) => void seen.push(code),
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
    seen = [];
    const file = await writeKubeconfig(dir.path, { url, ca: kube.ca, token: 'admin-token' });
    client = createKubeClient(file);
    return startReflector<string>(wrap(client), {
      path: '/api/v1/namespaces',
      keep: ({ metadata }) => metadata.resourceVersion,
      onChange: () => {},
      relistMs: 600_000,
      silenceMs: 60_000,
      watcher,
      ...options,
    });
  };
  const untilHas = (reflector: Reflector<string>, key: string) =>
    waitFor(key, () => reflector.get(key) !== undefined, { limitMs: 90_000 });
  const cluster = () => createCluster(kube.call);

  test('lists objects, follows changes and drops deleted ones', async () => {
    await using reflector = await open(kube.url);
    await reflector.synced;
    assert.ok(reflector.get('default'));
    await cluster().namespace('first');
    await untilHas(reflector, 'first');
    assert.deepEqual(seen, ['listed']);
    client[Symbol.dispose]();
  });

  test('detects a watch that dies silently, and catches up on missed changes', async () => {
    await using way = await startSilentWay(Number(new URL(kube.url).port));
    await using reflector = await open(`https://127.0.0.1:${way.port}`, { silenceMs: 1500 });
    await reflector.synced;
    way.silence();
    await cluster().namespace('meanwhile');
    await untilHas(reflector, 'meanwhile');
    assert.ok(seen.includes('silent'), seen.join());
    client[Symbol.dispose]();
  });

  test('lists again when the relist interval has passed', async () => {
    await using reflector = await open(kube.url, { relistMs: 300 });
    await reflector.synced;
    await waitFor('more lists', () => seen.filter((s) => s === 'listed').length >= 3);
    client[Symbol.dispose]();
  });

  /**
   * Creates a CRD whose cache never becomes ready, because nothing converts its stored object. A new CRD is normally in
   * that state for only milliseconds.
   * @returns the API path of its objects
   */
  const makeUnreadyCrd = async (): Promise<string> => {
    const crds = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
    const [group, name] = ['colonnade.test', 'late.colonnade.test'];
    const schema = { openAPIV3Schema: { type: 'object' } };
    const version = (name: string, storage: boolean) => ({ name, served: true, storage, schema });
    await must(kube.call, 'POST', crds, {
      metadata: { name },
      spec: {
        group,
        scope: 'Cluster',
        names: { kind: 'Late', plural: 'late' },
        versions: [version('v1', true)],
      },
    });
    const object = { apiVersion: `${group}/v1`, kind: 'Late', metadata: { name: 'one' } };
    await waitFor('the CRD', () => must(kube.call, 'POST', `/apis/${group}/v1/late`, object));
    const clientConfig = { url: `https://127.0.0.1:${await freePort()}` };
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
    using asker = createKubeClient(
      await writeKubeconfig(dir.path, { url: kube.url, ca: kube.ca, token: 'admin-token' }),
    );
    const refusal = await waitFor('the 429', async () => {
      const watching = asker.watch(path, { resourceVersion: '1' }, () => {}, AbortSignal.timeout(10_000));
      const thrown = await watching.catch((error) => error);
      assert.equal(thrown?.code, 'rate_limited');
      return thrown;
    });
    const told = [refusal];
    // Make the reflector's first watch fail with the error that the API server just returned.
    const wrap = (real: KubeClient): KubeClient => ({
      ...real,
      watch: (...asked) => (told.length > 0 ? Promise.reject(told.pop()) : real.watch(...asked)),
    });
    await using reflector = await open(kube.url, { wrap });
    await waitFor('the second list', () => seen.filter((s) => s === 'listed').length === 2);
    await cluster().namespace('after-refusal');
    await untilHas(reflector, 'after-refusal');
    assert.deepEqual(seen, ['listed', 'rate_limited', 'listed']);
    client[Symbol.dispose]();
  });

  test('gets a 410 for an expired version, which leads to a new list', async () => {
    await using reflector = await open(kube.url);
    await reflector.synced;
    const [, version = ''] = [...reflector.entries()].find(([name]) => name === 'default') ?? [];
    await cluster().namespace('before');
    await kube.restartApiserver();
    await cluster().namespace('afterwards');
    const lines: string[] = [];
    const note = (line: string) => void lines.push(line);
    const query = { resourceVersion: version };
    await client
      .watch('/api/v1/namespaces', query, note, AbortSignal.timeout(30_000))
      .catch(({ code }: { code: string }) => note(code));
    assert.match(lines.join(), /"code":410|expired/u);
    for (const name of ['before', 'afterwards']) await untilHas(reflector, name);
    client[Symbol.dispose]();
  });

  test('lists again immediately after a 410, and continues from there', async () => {
    await using first = await open(kube.url);
    await first.synced;
    const real = client;
    let old = true;
    const answers: string[] = [];
    // Simulate a watch that resumes too late, so that the API server itself reports the version as gone.
    client = {
      ...real,
      watch: (path, query, onLine, signal) => {
        const resourceVersion = old ? '1' : (query.resourceVersion ?? '');
        old = false;
        const note = (line: string) => {
          answers.push(line);
          onLine(line);
        };
        return real.watch(path, { ...query, resourceVersion }, note, signal);
      },
    };
    seen = [];
    await using reflector = startReflector<string>(client, {
      path: '/api/v1/namespaces',
      keep: ({ metadata }) => metadata.resourceVersion,
      onChange: () => {},
      relistMs: 600_000,
      silenceMs: 60_000,
      watcher,
    });
    await waitFor('the second list', () => seen.filter((s) => s === 'listed').length === 2);
    assert.match(answers.join(), /"code":410|Expired/u);
    await cluster().namespace('after-gone');
    await untilHas(reflector, 'after-gone');
    assert.deepEqual(seen, ['listed', 'listed']);
    real[Symbol.dispose]();
  });
});
