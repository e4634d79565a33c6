import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { type HealthReport, LIMITS } from '@colonnade/contracts';
import { PREVIOUS_RELEASE, UPGRADE_ORDER } from '@colonnade/contracts/handover';
import type { ApiClient } from '@colonnade/embedded';
import { skipWithoutGo } from '@colonnade/test-support/go';
import { skipWithoutMongod } from '@colonnade/test-support/mongo';
import { installRelease } from '@colonnade/test-support/releases';
import { startReplicaSet } from '@colonnade/test-support/replica-set';
import { REPO_ROOT } from '@colonnade/test-support/repo-root';
import { skipWithout } from '@colonnade/test-support/servers';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { checkRun } from '../faults/checks/check-run.ts';
import { waitUntilReady } from '../faults/cluster/replicas.ts';
import { assertNoViolations, createHistory, type RunHistory } from '../faults/history.ts';
import { startClients } from '../faults/run.ts';
import type { StoreKind } from '../faults/system.ts';
import { buildCanary } from '../faults/workload/estate.ts';
import { startInstallation } from './installation.ts';
import { waitForInstallationId } from './installation-id.ts';
import { exerciseApis, pollDuringHandover, runGeneration, runTask } from './smoke-checks.ts';

const skip = skipWithoutGo() || (await skipWithout('nats', 'redis'));
const skipMongo = skip || (await skipWithoutMongod());
/** Allows time for thirty processes to start in sequence. */
const timeout = 900_000;
/** The simulated operators edit the same pillars, so they cause these errors for each other. */
const RACES = /^http: (?:404|409|412) /u;
const PAUSE = /^http: (?:503 unavailable|no answer)$/u;
/** Longer than a new pillar-api waits after the last older process has gone. */
const PAST_QUIET_PERIOD_MS = 13_000;

/** Adds the test of a rolling upgrade from a release to this checkout. */
export function testRollingUpgrade(commit: string, store: StoreKind): void {
  const options = { skip: store === 'mongo' ? skipMongo : skip, timeout };
  test(`an upgrade from ${commit} on ${store} fails no merge and loses no write`, options, () =>
    upgrade(commit, store),
  );
}

async function upgrade(commit: string, store: StoreKind): Promise<void> {
  await using owner = new AsyncDisposableStack();
  const release = await installRelease(commit);
  const dir = owner.use(await tempDir('upgrade')).path;
  const mongo = store === 'mongo' ? owner.use(await startReplicaSet({ members: 1 })) : undefined;
  const storeUrl = mongo?.url.replace('/?', '/colonnade?') ?? `sqlite://${dir}/estate/estate.sqlite`;
  const { system, replicas, balancer, createClient, provisionStreams, select, poseAs } =
    await startInstallation({ dir, release, storeUrl }, owner);
  const history = createHistory();
  const canary = buildCanary(1);
  const clients = await startClients(system, history, {
    seed: 1,
    canary,
    ttlMs: LIMITS.bridgeTtlMaxMs,
    pauseMs: 400,
  });
  owner.defer(clients.stop);
  const bridge = await system.addMaster('m3');
  const exerciseServices = async () => {
    await runTask(system.directApi, bridge, 'm3');
    await runGeneration(system.directApi);
  };
  const fetchHealth = async () =>
    (await (await system.directApi.stream('GET', '/health')).json()) as HealthReport;
  await exerciseServices();
  const installationId = await waitForInstallationId(fetchHealth);
  const apis = [createClient('pillar-api-1'), createClient('pillar-api-2')] as const;
  const exerciseBothApis = () =>
    Promise.all([exerciseApis(apis[0], apis[1]), exerciseApis(apis[1], apis[0]), waitForLoad(history)]);
  const getReplica = (id: string) => replicas.get(id) ?? assert.fail(id);

  // NATS keeps the release's permissions, as it does in Kubernetes when only the image's tag changes.
  await provisionStreams();
  await select(REPO_ROOT);
  for (const name of UPGRADE_ORDER.filter((service) => service !== 'pillar-api')) {
    for (const replica of [getReplica(`${name}-1`), getReplica(`${name}-2`)]) {
      const replacing = replica.restart().then(() => waitUntilReady([...replicas.values()]));
      await (name === 'hook-runner' ? pollDuringHandover(replacing, system.directApi) : replacing);
      await exerciseBothApis();
    }
    await exerciseServices();
  }

  const first = getReplica('pillar-api-1');
  const restarts: Promise<void>[] = [];
  await balancer.withDrained('pillar-api-1', async () => {
    restarts.push(first.restart());
    await waitForReason(first.url, `is waiting for pillar-api ${PREVIOUS_RELEASE}.`);
    assert.equal((await fetch(`${first.url}/readyz`)).status, 200);
    assert.deepEqual(await (await fetch(`${first.url}/healthz?events=any`)).json(), {
      ok: true,
      unfit: true,
    });
    await delay(PAST_QUIET_PERIOD_MS);
    // The previous release would merge a service with `base`, so nobody can give it collections yet.
    await apis[1].call('POST', '/services', { id: 'late-reader', types: [] });
    assert.deepEqual(await Promise.all(apis.map(giveCollections)), [503, 422]);
    await Promise.all([exerciseApis(apis[1], apis[1]), waitForLoad(history)]);
  });

  {
    await using _ = await poseAs('audit-sink', '0.6.0');
    restarts.push(getReplica('pillar-api-2').restart());
    await waitForReason(first.url, 'cannot run beside audit-sink 0.6.0. Stop every service');
    const merges = history.merges.length + 8;
    await waitFor('merges without any pillar-api', () => history.merges.length >= merges, {
      limitMs: 60_000,
    });
  }
  await Promise.all(restarts);
  await waitUntilReady([...replicas.values()]);
  for (const kind of history.refusals.keys()) if (PAUSE.test(kind)) history.refusals.delete(kind);

  await exerciseBothApis();
  assert.equal(await giveCollections(apis[0]), 200);
  assert.equal(await waitForInstallationId(fetchHealth), installationId);
  await exerciseServices();
  await clients.stop();
  await checkRun(system, history, { canary, report: () => {} });
  assertNoFailure(history);
}

async function giveCollections(api: ApiClient): Promise<number> {
  const body = { types: [], collections: [] };
  return (await api.send('PUT', '/services/late-reader', body, { 'if-match': '*' })).status;
}

/** Waits until a pillar-api refuses requests as temporary failures, with these words. */
async function waitForReason(url: string, words: string): Promise<void> {
  const isRefused = async () => {
    const response = await fetch(`${url}/pillars`);
    const { detail } = (await response.json()) as { detail: string };
    return response.status === 503 && response.headers.has('retry-after') && detail.includes(words);
  };
  await waitFor(`pillar-api to say "${words}"`, isRefused, { limitMs: 60_000, everyMs: 200 });
}

/** Waits until the operators and masters have used the processes that are currently running. */
async function waitForLoad(history: RunHistory): Promise<void> {
  const operations = history.operations.length + 8;
  const merges = history.merges.length + 8;
  const hasWorked = () => history.operations.length >= operations && history.merges.length >= merges;
  await waitFor('requests and merges', hasWorked, { limitMs: 60_000 }).finally(() =>
    assertNoFailure(history),
  );
}

function assertNoFailure({ refusals, violations }: RunHistory): void {
  const refused = Array.from(refusals, ([kind, count]) => ({ kind, detail: `refusals: ${count}` }));
  assertNoViolations([...refused.filter(({ kind }) => !RACES.test(kind)), ...violations]);
}
