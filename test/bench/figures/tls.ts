import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { startKube } from '@colonnade/test-support/kube';
import { tempDir } from '@colonnade/test-support/temp';
import { writeKubeconfig } from '@colonnade/test-support/tls-rotator/harness';
import {
  createKubeClient,
  type KubeClient,
  type KubeSecret,
  MERGE_PATCH,
  secretPath,
} from '../../../services/tls-rotator/src/kube/client.ts';
import { createSecretSync } from '../../../services/tls-rotator/src/secrets/sync.ts';
import {
  type CachedSecretSummary,
  type TargetData,
  toCachedSecretSummary,
} from '../../../services/tls-rotator/src/secrets/write-target.ts';
import { type BenchFigure, withRatioGoal } from '../figure.ts';
import { computeSpread, interleaveTrials } from '../measure.ts';

const NAMESPACES = 1000;
const WRITERS = 16;
const IDLE_PASSES = 100;
const SECRET = 'ingress-tls';

/** Measures tls-rotator's overhead in a pass over many namespaces, beyond the unavoidable requests. */
export const tlsFigure: BenchFigure = {
  name: 'tls',
  about:
    '1,000 Secrets updated with a new certificate, compared with a bare loop of the same PATCHes; also idle passes',
  async measure({ repeats, report }) {
    await using dir = await tempDir('bench-tls');
    await using kube = await startKube();
    const file = await writeKubeconfig(dir.path, { url: kube.url, ca: kube.ca, token: 'admin-token' });
    using client = createKubeClient(file);
    const names = Array.from({ length: NAMESPACES }, (_, i) => `n${i}`);
    const views = new Map<string, CachedSecretSummary>();
    report(`${NAMESPACES} namespaces`);
    await forEachConcurrently(names, (name) => createTarget(client, name));
    const relist = () => refreshViews(client, views);
    const trial = createTrial(client, names, views);
    let round = 0;
    const results = await interleaveTrials(repeats, {
      ours: async () => {
        await relist();
        round += 1;
        return trial.sync(buildTargetData(round));
      },
      floor: async () => {
        await relist();
        round += 1;
        return timeBarePatches(client, names, views, buildTargetData(round));
      },
    });
    await relist();
    const idle = await measureIdlePasses(trial, buildTargetData(round));
    const common = { unit: 'ms', better: 'lower' } as const;
    return [
      withRatioGoal(
        {
          what: '1,000 Secrets written',
          ...common,
          ours: results.ours.ms,
          floor: results.floor.ms,
          floorIs: `the same PATCHes, ${WRITERS} at a time`,
        },
        { atMost: 1.5 },
      ),
      { what: '1,000 Secrets, nothing to write', ...common, ours: computeSpread(idle.ms) },
      {
        what: `growth over ${IDLE_PASSES} such passes`,
        unit: 'MB',
        better: 'lower',
        ours: computeSpread([idle.growthMb]),
        goal: { text: '≤ 5 MB', met: idle.growthMb <= 5 },
      },
    ];
  },
};

async function createTarget(client: KubeClient, name: string): Promise<void> {
  const namespace = { apiVersion: 'v1', kind: 'Namespace', metadata: { name } };
  await client.request('POST', '/api/v1/namespaces', { body: namespace });
  const secret = {
    apiVersion: 'v1',
    kind: 'Secret',
    type: 'kubernetes.io/tls',
    metadata: { name: SECRET },
    data: buildTargetData(0),
  };
  await client.request('POST', secretPath(name), { body: secret });
}

function buildTargetData(round: number): TargetData {
  const text = (size: number) => Buffer.from(`${round} `.padEnd(size, 'x')).toString('base64');
  return { 'tls.crt': text(4000), 'tls.key': text(1700) };
}

function createTrial(client: KubeClient, names: readonly string[], views: Map<string, CachedSecretSummary>) {
  let writes = 0;
  const noop = () => {};
  const telemetry = {
    targetMissing: noop,
    targetWritten: () => {
      writes += 1;
    },
    targetFailed: noop,
    targetContested: noop,
  };
  const sync = createSecretSync(client, telemetry, WRITERS);
  return {
    writes: () => writes,
    async sync(data: TargetData): Promise<{ ms: number }> {
      const startedMs = performance.now();
      const { counts } = await sync.run({
        owner: 'bench',
        secretName: SECRET,
        createIfMissing: false,
        data,
        findOtherOwner: () => undefined,
        selection: { targets: names, terminating: [], absent: [] },
        targets: {
          get: (namespace) => views.get(namespace),
          recordWrite: (secret) =>
            void views.set(secret.metadata.namespace ?? '', toCachedSecretSummary(secret)),
        },
      });
      if (counts.updated + counts.unchanged !== names.length) throw new Error(JSON.stringify(counts));
      return { ms: performance.now() - startedMs };
    },
  };
}

async function timeBarePatches(
  client: KubeClient,
  names: readonly string[],
  views: Map<string, CachedSecretSummary>,
  data: TargetData,
) {
  const startedMs = performance.now();
  await forEachConcurrently(names, async (name) => {
    const body = { metadata: { resourceVersion: views.get(name)?.resourceVersion }, data };
    await client.request('PATCH', secretPath(name, SECRET), { body, type: MERGE_PATCH });
  });
  return { ms: performance.now() - startedMs };
}

async function measureIdlePasses(trial: ReturnType<typeof createTrial>, data: TargetData) {
  await trial.sync(data);
  const before = measureHeapMb();
  const writes = trial.writes();
  const ms: number[] = [];
  for (let i = 0; i < IDLE_PASSES; i += 1) ms.push((await trial.sync(data)).ms);
  if (trial.writes() !== writes) throw new Error('a pass wrote a Secret although nothing had changed');
  return { ms, growthMb: Math.max(0, measureHeapMb() - before) };
}

/** Returns the heap size after a garbage collection. */
function measureHeapMb(): number {
  setFlagsFromString('--expose-gc');
  runInNewContext('gc')();
  return process.memoryUsage().heapUsed / 1e6;
}

async function refreshViews(client: KubeClient, views: Map<string, CachedSecretSummary>): Promise<void> {
  const query = { fieldSelector: `metadata.name=${SECRET}` };
  const { items } = await client.request<{ items: readonly KubeSecret[] }>('GET', '/api/v1/secrets', {
    query,
  });
  for (const secret of items) views.set(secret.metadata.namespace ?? '', toCachedSecretSummary(secret));
}

async function forEachConcurrently(
  names: readonly string[],
  work: (name: string) => Promise<unknown>,
): Promise<void> {
  const queue = names.values();
  const worker = async () => {
    for (const name of queue) await work(name);
  };
  await Promise.all(Array.from({ length: WRITERS }, worker));
}
