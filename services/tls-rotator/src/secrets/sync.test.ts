import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ColonnadeError } from '@colonnade/contracts';
import { createTestCa } from '@colonnade/test-support/pki';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { tempDir } from '@colonnade/test-support/temp';
import type { KubeClient, KubeSecret } from '../kube/client.ts';
import { createSecretSync, type SecretSyncJob, type SyncTelemetry } from './sync.ts';
import { type CachedSecretSummary, toCachedSecretSummary } from './write-target.ts';

const skip = skipWithoutPrograms('openssl');

const TELEMETRY: SyncTelemetry = {
  targetMissing() {},
  targetWritten() {},
  targetFailed() {},
  targetContested() {},
};

function createFakeCluster(types: Readonly<Record<string, string>>) {
  const views = new Map<string, CachedSecretSummary>();
  const buildSecret = (namespace: string, type: string, data: KubeSecret['data'] = {}): KubeSecret => ({
    metadata: { name: 'tls', namespace, uid: namespace, resourceVersion: '1' },
    type,
    data,
  });
  for (const [namespace, type] of Object.entries(types))
    views.set(namespace, toCachedSecretSummary(buildSecret(namespace, type)));
  let refusal: ColonnadeError | undefined;
  const client = {
    request: async (_method: string, path: string, { body }: { body: KubeSecret }) => {
      if (refusal !== undefined) throw refusal;
      const namespace = path.split('/')[4] as string;
      return buildSecret(namespace, views.get(namespace)?.type ?? body.type ?? '', body.data);
    },
  } as unknown as KubeClient;
  const job: SecretSyncJob = {
    owner: 'u',
    secretName: 'tls',
    createIfMissing: true,
    data: { 'tls.crt': 'Yw==', 'tls.key': 'aw==' },
    selection: { targets: Object.keys(types), terminating: [], absent: [] },
    findOtherOwner: () => undefined,
    targets: {
      get: (namespace) => views.get(namespace),
      recordWrite: (secret) =>
        void views.set(secret.metadata.namespace as string, toCachedSecretSummary(secret)),
    },
  };
  const setRefusal = (next: ColonnadeError | undefined) => {
    refusal = next;
  };
  /** Simulates another writer changing a Secret. */
  const overwriteSecret = (namespace: string) =>
    views.set(
      namespace,
      toCachedSecretSummary(buildSecret(namespace, 'kubernetes.io/tls', { 'tls.crt': 'eA==' })),
    );
  return { client, job, views, setRefusal, overwriteSecret };
}

test('writes to a target of a different type, and reports it', async () => {
  const { client, job } = createFakeCluster({ a: 'kubernetes.io/tls', b: 'Opaque' });
  const sync = createSecretSync(client, TELEMETRY, 1);
  for (const expected of [{ updated: 2 }, { unchanged: 2 }]) {
    const { counts, nonTlsTargets } = await sync.run(job);
    assert.deepEqual(Object.fromEntries(Object.entries(counts).filter(([, count]) => count > 0)), expected);
    assert.deepEqual(nonTlsTargets, [{ namespace: 'b', type: 'Opaque' }]);
  }
});

test('retries a failed target with a growing delay, and shows the retry time in its status', async (t) => {
  t.mock.timers.enable({ apis: ['Date'], now: 1_800_000_000_000 });
  const { client, job, setRefusal, views } = createFakeCluster({ a: 'kubernetes.io/tls' });
  views.clear();
  setRefusal(new ColonnadeError('forbidden', 'exceeded quota'));
  const sync = createSecretSync(client, TELEMETRY, 1);
  const waits: number[] = [];
  for (let tries = 0; tries < 8; tries += 1) {
    const { counts, retryAtMs = 0, failures } = await sync.run(job);
    assert.equal(counts.failed, 1);
    const retryAt = new Date(retryAtMs).toISOString();
    assert.deepEqual(failures, [{ namespace: 'a', reason: `exceeded quota; the next try is at ${retryAt}` }]);
    assert.deepEqual((await sync.run(job)).failures, failures, 'a pass before that time changes nothing');
    waits.push(retryAtMs - Date.now());
    t.mock.timers.setTime(retryAtMs);
  }
  assert.ok((waits[0] ?? 0) <= 5000 && (waits.at(-1) ?? 0) > 5 * 60_000, waits.join());
  setRefusal(undefined);
  assert.equal((await sync.run(job)).counts.created, 1);
});

test('recreates a contested Secret that is deleted, and treats repeated deletions as a new contest', async () => {
  const { client, job, views, overwriteSecret } = createFakeCluster({ a: 'kubernetes.io/tls' });
  const sync = createSecretSync(client, TELEMETRY, 1);
  const syncAfter = async (act: () => unknown) => {
    act();
    const { counts } = await sync.run(job);
    return Object.entries(counts).find(([, count]) => count > 0)?.[0];
  };
  const changes = [];
  for (let i = 0; i < 5; i += 1) changes.push(await syncAfter(() => overwriteSecret('a')));
  assert.deepEqual(changes, ['updated', 'updated', 'updated', 'updated', 'contested']);
  const deletions = [];
  for (let i = 0; i < 4; i += 1) deletions.push(await syncAfter(() => views.delete('a')));
  assert.deepEqual(deletions, ['created', 'created', 'created', 'contested']);
});

test('treats one deletion and two changes as a contest', async () => {
  const { client, job, views, overwriteSecret } = createFakeCluster({ a: 'kubernetes.io/tls' });
  const sync = createSecretSync(client, TELEMETRY, 1);
  await sync.run(job);
  for (const act of [() => views.delete('a'), () => overwriteSecret('a'), () => overwriteSecret('a')]) {
    act();
    assert.equal((await sync.run(job)).counts.contested, 0);
  }
  overwriteSecret('a');
  assert.equal((await sync.run(job)).counts.contested, 1);
});

test('protects the existing certificate of a new target, but not that of a known target', async () => {
  const { client, job, views } = createFakeCluster({ known: 'kubernetes.io/tls', late: 'kubernetes.io/tls' });
  const sync = createSecretSync(client, TELEMETRY, 1);
  await sync.run({ ...job, selection: { ...job.selection, targets: ['known'] } });
  const leaf = { fingerprint: 'f', hosts: ['wiki.test'], isSelfSigned: false, notAfterMs: 0 };
  for (const [namespace, view] of views) views.set(namespace, { ...view, hash: 'other', leaf });
  const guarded: SecretSyncJob = { ...job, findKeepReason: ({ hosts }) => `drops ${hosts}` };
  assert.deepEqual(sync.plan(guarded).changes, [{ namespace: 'known', does: 'update' }]);
  const { written, failures } = await sync.run(guarded);
  assert.deepEqual(written, [{ namespace: 'known', outcome: 'updated' }]);
  assert.deepEqual(failures, [{ namespace: 'late', reason: 'drops wiki.test' }]);
  assert.deepEqual((await sync.run(job)).written, [{ namespace: 'late', outcome: 'updated' }]);
});

test('reports a target whose own ca.crt fit the previous certificate but not the new one', {
  skip,
}, async () => {
  await using dir = await tempDir('target-ca');
  const first = createTestCa(dir.path, 'first');
  const second = createTestCa(dir.path, 'second');
  const clients = createTestCa(dir.path, 'clients');
  const base64 = (text: string) => Buffer.from(text).toString('base64');
  const cas: Record<string, string> = {
    own: first.cert,
    both: first.cert + second.cert,
    clients: clients.cert,
  };
  const buildSecret = (namespace: string, data: KubeSecret['data']): KubeSecret => ({
    metadata: { name: 'tls', namespace, uid: namespace, resourceVersion: '1' },
    type: 'kubernetes.io/tls',
    data: { ...data, 'ca.crt': base64(cas[namespace] ?? '') },
  });
  const { job, views } = createFakeCluster({ own: '', both: '', clients: '', none: '' });
  const oldData = { 'tls.crt': base64(first.issue('old').cert) };
  for (const namespace of job.selection.targets)
    views.set(namespace, toCachedSecretSummary(buildSecret(namespace, oldData)));
  const client = {
    request: async (_method: string, path: string, { body }: { body: KubeSecret }) =>
      buildSecret(path.split('/')[4] as string, body.data),
  } as unknown as KubeClient;
  const sync = createSecretSync(client, TELEMETRY, 1);
  const data = { ...job.data, 'tls.crt': base64(second.issue('new').cert) };
  for (const _pass of ['writes', 'finds nothing to write'])
    assert.deepEqual((await sync.run({ ...job, data })).outdatedCa, ['own']);
  cas.own = second.cert;
  views.set('own', toCachedSecretSummary(buildSecret('own', data)));
  assert.deepEqual((await sync.run({ ...job, data })).outdatedCa, []);
});
