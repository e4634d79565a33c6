import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { after, before, describe, test } from 'node:test';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { skipWithoutKube } from '@colonnade/test-support/find-kube';
import { type Kube, startKube } from '@colonnade/test-support/kube';
import { createTestCa } from '@colonnade/test-support/pki';
import { type TempDir, tempDir } from '@colonnade/test-support/temp';
import {
  applyManifests,
  type ClusterAdmin,
  createClusterAdmin,
  startRotator,
  type TestRotator,
  writeKubeconfig,
  writeRestrictedKubeconfig,
} from '@colonnade/test-support/tls-rotator/harness';
import { waitFor } from '@colonnade/test-support/wait-for';
import {
  createKubeClient,
  type KubeClient,
  type KubeSecret,
  MERGE_PATCH,
  secretPath,
} from '../src/kube/client.ts';
import { toCachedSecretSummary, writeTargetSecret } from '../src/secrets/write-target.ts';

const POLICY = `apiVersion: audit.k8s.io/v1
kind: Policy
omitStages: [RequestReceived]
rules:
  - level: None
    resources: [{group: coordination.k8s.io, resources: [leases]}]
  - level: Metadata
`;
const NAMESPACES = 40;
const RESYNCS = 100;
const WAIT_OPTIONS = { limitMs: 180_000, everyMs: 100 };
const ROTATOR = 'system:serviceaccount:colonnade:tls-rotator';

type AuditLine = {
  verb: string;
  user: { username?: string };
  requestURI: string;
  responseStatus?: { code?: number };
};

describe('a rotator on a real API server that logs its requests', {
  skip: await skipWithoutKube(),
}, () => {
  let dir: TempDir;
  let kube: Kube;
  let cluster: ClusterAdmin;
  before(async () => {
    dir = await tempDir('resync');
    kube = await startKube({ auditPolicy: POLICY });
    await applyManifests(kube.call);
    cluster = createClusterAdmin(kube.call);
    await cluster.createNamespace('ingress');
  });
  after(async () => {
    await kube?.[Symbol.asyncDispose]();
    await dir?.[Symbol.asyncDispose]();
  });

  const readAuditLines = async (): Promise<AuditLine[]> => {
    const lines = (await readFile(kube.auditLog, 'utf8')).split('\n').slice(0, -1);
    return lines.map((line) => JSON.parse(line) as AuditLine).filter(({ user }) => user.username === ROTATOR);
  };
  const isWrite = ({ verb }: AuditLine) => !['get', 'list', 'watch'].includes(verb);
  const readMetric = async ({ service }: TestRotator, prefix: string) => {
    const text = await (await fetch(`${service.url}/metrics`)).text();
    const line = text.split('\n').find((candidate) => candidate.startsWith(prefix));
    return Number(line?.split(' ').at(-1) ?? '0');
  };
  const measureHeapMb = () => {
    setFlagsFromString('--expose-gc');
    runInNewContext('gc')();
    return process.memoryUsage().heapUsed / 1e6;
  };

  test('writes nothing on idle resyncs, and uses no more memory after a hundred of them', async () => {
    const ca = createTestCa(dir.path, 'ca');
    const leaf = ca.issue('ingress');
    const texts = { 'tls.crt': leaf.cert, 'tls.key': leaf.key };
    await cluster.createSecret('ingress', { ...texts, 'ca.crt': ca.cert });
    for (let i = 0; i < NAMESPACES; i += 1) await cluster.createNamespace(`n${i}`);
    await using rotator = await startRotator(await writeRestrictedKubeconfig(kube, dir.path), {
      RESYNC_MS: '100',
    });
    await cluster.createIngress('common', {
      sourceSecretRef: { namespace: 'ingress', name: 'ingress-tls' },
      namespaces: ['*'],
      createIfMissing: true,
    });
    const countPasses = () => readMetric(rotator, 'colonnade_tls_passes_total{outcome="ok"');
    const waitForPasses = async (count: number) => {
      const initialCount = await countPasses();
      await waitFor(
        `${count} passes`,
        async () => (await countPasses()) >= initialCount + count,
        WAIT_OPTIONS,
      );
    };
    await waitFor(
      'it to be ready',
      async () => (await cluster.readCondition('common', 'Ready')) === 'True Rotated',
      WAIT_OPTIONS,
    );
    await waitForPasses(20);
    const before = { lines: await readAuditLines(), heap: measureHeapMb() };
    assert.ok(before.lines.some(isWrite), 'the log shows what is written');
    await waitForPasses(RESYNCS);
    const growth = measureHeapMb() - before.heap;
    const newLines = (await readAuditLines()).slice(before.lines.length);
    assert.ok(
      newLines.some(({ verb }) => verb === 'list'),
      'everything was listed meanwhile',
    );
    assert.deepEqual(
      newLines.filter(isWrite).map(({ verb, requestURI }) => `${verb} ${requestURI}`),
      [],
    );
    assert.ok(growth < 8, `${growth.toFixed(1)} MB more`);
  });

  describe('writing a Secret that has another writer', () => {
    let client: KubeClient;
    const data = {
      'tls.crt': Buffer.from('ours').toString('base64'),
      'tls.key': Buffer.from('k').toString('base64'),
    };
    const path = secretPath('busy', 'ingress-tls');
    before(async () => {
      client = createKubeClient(
        await writeKubeconfig(dir.path, { url: kube.url, ca: kube.ca, token: 'admin-token' }),
      );
      await cluster.createNamespace('busy');
      await cluster.createSecret('busy', { 'tls.crt': 'old', 'tls.key': 'old' });
    });
    after(() => client?.[Symbol.dispose]());

    /** Lets another writer win the race against our write, the given number of times. */
    const createRacingClient = (times: number) => {
      const counts = { races: 0, conflicts: 0 };
      const racingClient: KubeClient = {
        ...client,
        async request<T>(...[method, apiPath, options]: Parameters<KubeClient['request']>): Promise<T> {
          if (method === 'PATCH' && counts.races < times) {
            counts.races += 1;
            const body = { data: { theirs: Buffer.from(`${counts.races}`).toString('base64') } };
            await client.request('PATCH', path, { body, type: MERGE_PATCH });
          }
          return client.request<T>(method, apiPath, options).catch((error: { code?: string }) => {
            if (error.code === 'conflict') counts.conflicts += 1;
            throw error;
          });
        },
      };
      return { racingClient, counts };
    };
    const write = async (racingClient: KubeClient) => {
      const existing = toCachedSecretSummary(await client.request<KubeSecret>('GET', path));
      const job = {
        namespace: 'busy',
        secretName: 'ingress-tls',
        data,
        existing,
        createIfMissing: false,
        owner: 'me',
      };
      return writeTargetSecret(racingClient, job);
    };

    test('keeps both writes, after a 409 for each race', async () => {
      const { racingClient, counts } = createRacingClient(2);
      assert.equal((await write(racingClient)).outcome, 'updated');
      assert.deepEqual(counts, { races: 2, conflicts: 2 });
      assert.deepEqual(await cluster.readSecretData('busy'), {
        'tls.crt': 'ours',
        'tls.key': 'k',
        theirs: '2',
      });
    });

    test('gives up and reports it if the other writer always wins', async () => {
      await cluster.setSecret('busy', { 'tls.crt': 'old' });
      const { racingClient, counts } = createRacingClient(Number.POSITIVE_INFINITY);
      const result = await write(racingClient);
      assert.equal(result.outcome, 'failed');
      assert.match(result.outcome === 'failed' ? result.reason : '', /409/u);
      assert.equal(counts.conflicts, 4);
      assert.equal((await cluster.readSecretData('busy'))?.['tls.crt'], 'old');
    });
  });
});
