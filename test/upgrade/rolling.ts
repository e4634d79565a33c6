import { test } from 'node:test';
import { type HealthReport, LIMITS } from '@colonnade/contracts';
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

/** Adds the test of a rolling upgrade from a release to this checkout, and back. */
export function testRollingUpgrade(commit: string, store: StoreKind): void {
  const options = { skip: store === 'mongo' ? skipMongo : skip, timeout };
  test(`no request fails in a rolling upgrade from ${commit} on ${store}, and back`, options, () =>
    upgradeAndRollBack(commit, store),
  );
}

async function upgradeAndRollBack(commit: string, store: StoreKind): Promise<void> {
  await using owner = new AsyncDisposableStack();
  const release = await installRelease(commit);
  const dir = owner.use(await tempDir('upgrade')).path;
  const mongo = store === 'mongo' ? owner.use(await startReplicaSet({ members: 1 })) : undefined;
  const storeUrl = mongo?.url.replace('/?', '/colonnade?') ?? `sqlite://${dir}/estate/estate.sqlite`;
  const { system, replicas, balancer, createClient, upgradeNats, select } = await startInstallation(
    { dir, release, storeUrl },
    owner,
  );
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
  await upgradeNats();
  const directions = [
    { version: REPO_ROOT, order: [...replicas] },
    { version: release, order: [...replicas].reverse() },
  ];
  for (const { version, order } of directions) {
    await select(version);
    for (const [id, replica] of order) {
      process.stderr.write(`starting ${id} from ${version}\n`);
      const replacing = balancer.withDrained(id, async () => {
        await replica.restart();
        await waitUntilReady([...replicas.values()]);
      });
      await (replica.name === 'hook-runner' ? pollDuringHandover(replacing, system.directApi) : replacing);
      const apis = [createClient('pillar-api-1'), createClient('pillar-api-2')] as const;
      await Promise.all([
        exerciseApis(apis[0], apis[1]),
        exerciseApis(apis[1], apis[0]),
        waitForLoad(history),
      ]);
      // Exercise everything once both processes of a service have been replaced.
      if (version === REPO_ROOT && id.endsWith('-2')) await exerciseServices();
    }
    if (version === REPO_ROOT) await waitForInstallationId(fetchHealth);
  }
  await exerciseServices();
  await clients.stop();
  await checkRun(system, history, { canary, report: () => {} });
  assertNoFailure(history);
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
