import { randomInt } from 'node:crypto';
import { cp } from 'node:fs/promises';
import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { createRandom } from '@colonnade/test-support/random';
import type { StreamedEvent } from '@colonnade/test-support/streams';
import { waitFor } from '@colonnade/test-support/wait-for';
import { checkRun } from './checks/check-run.ts';
import type { GroundTruth } from './checks/ground-truth.ts';
import { pollHealth, waitUntilHealthy } from './checks/health.ts';
import { startCluster } from './cluster/cluster.ts';
import { assertReady } from './cluster/replicas.ts';
import { createHistory, type InvariantViolation, type RunHistory, recordViolation } from './history.ts';
import { injectFaults, watchForCrash } from './inject.ts';
import { type FaultKind, type FaultStep, planFaults } from './schedule.ts';
import { type ObservedSystem, type StoreKind, type SystemUnderTest, startSystem } from './system.ts';
import { runBackgroundClient } from './workload/background-clients.ts';
import { buildCanary, MASTERS, MINIONS, seedEstate } from './workload/estate.ts';
import { createSender } from './workload/http.ts';
import { type MasterOptions, requestAndRecordPillar, runMaster } from './workload/master.ts';
import { runWriter } from './workload/writer.ts';

export type FaultRunOptions = {
  seed: number;
  /** The number of faults to plan from the seed, or the exact steps. */
  faults: number | readonly FaultStep[];
  store: StoreKind;
  /** The clients' longest pause between requests. */
  pauseMs?: number;
  /** Three of each server and two of each service. The store is then MongoDB. */
  cluster?: boolean;
  /** No new step starts after this many milliseconds. */
  limitMs: number;
  report: (text: string) => void;
  /** The folder to copy all logs to if the run fails. */
  keepLogsIn?: string;
};

export type FaultRunResult = {
  seed: number;
  store: StoreKind;
  faults: number;
  faultsByKind: Partial<Record<FaultKind, number>>;
  operations: Record<'ok' | 'refused' | 'unknown' | 'merges', number>;
  /** The number of events, audit records, versions, registers and sustained outages checked. */
  checked: Record<string, number>;
  /** The errors that clients received, counted by code. These are expected, because Colonnade fails closed. */
  refusals: Record<string, number>;
  longestRecoveryMs: number;
  seconds: number;
  violations: readonly InvariantViolation[];
  /** The data that the checks compared. */
  evidence: { history: RunHistory; truth: GroundTruth; events: readonly StreamedEvent[] };
};

const WRITERS = 3;
const REQUESTERS_PER_MASTER = 2;
/** The cluster's 22 processes share this machine, so clients pause for up to this long between requests. */
const CLUSTER_PAUSE_MS = 500;
const RECOVERY_TIMEOUT_MS = 60_000;
/** After this many steps, everything must recover before the run continues. */
const RECOVER_EVERY = 8;

/**
 * Starts a fresh Colonnade, injects a seeded series of faults while clients are working, and then checks every promise.
 */
export async function runFaults(options: FaultRunOptions): Promise<FaultRunResult> {
  const startedMs = performance.now();
  const { seed, store, report } = options;
  await using resources = new AsyncDisposableStack();
  const system = await (options.cluster ? startCluster(resources) : startSystem(store, resources));
  report(`${[...system.parts.keys()].join(', ')}; links ${[...system.links.keys()].join(', ')}`);
  const history = createHistory();
  const canary = buildCanary(randomInt(2 ** 31));
  for (const [name, part] of system.parts) watchForCrash(name, part, history);
  let isChecked = false;
  resources.defer(async () => {
    if (!isChecked || history.violations.length > 0) await saveLogs(system, options);
  });
  const pauseMs = options.pauseMs ?? (options.cluster ? CLUSTER_PAUSE_MS : undefined);
  const pace = pauseMs === undefined ? {} : { pauseMs };
  const clients = await startClients(system, history, { seed, canary, ttlMs: 2000, ...pace });
  resources.defer(clients.stop);
  const stopWatching = startWatching(system, history);
  resources.defer(stopWatching);
  const injectionStats = await runFaultPlan(options, system, history, clients.probe);
  await Promise.all([clients.stop(), stopWatching()]);
  report('faults done; checking');
  const { checked, truth, events } = await checkRun(system, history, { canary, report });
  isChecked = true;
  const countOutcomes = (outcome: string) =>
    history.operations.filter((operation) => operation.outcome === outcome).length;
  const merges = history.merges.length;
  return {
    seed,
    store,
    ...injectionStats,
    checked,
    operations: {
      ok: countOutcomes('ok'),
      refused: countOutcomes('refused'),
      unknown: countOutcomes('unknown'),
      merges,
    },
    refusals: Object.fromEntries([...history.refusals].sort()),
    seconds: Math.round((performance.now() - startedMs) / 1000),
    violations: history.violations,
    evidence: { history, truth, events },
  };
}

/** Starts the background clients and the polling of `health`, and returns the function that stops them. */
function startWatching(
  { backgroundClients, healthApis }: SystemUnderTest,
  history: RunHistory,
): () => Promise<void> {
  const stopping = new AbortController();
  const running = [
    pollHealth(healthApis, history, stopping.signal),
    ...backgroundClients.map((client) => runBackgroundClient(client, history, stopping.signal)),
  ];
  return async () => {
    stopping.abort();
    await Promise.all(running);
  };
}

async function saveLogs(
  { parts, auditLog }: SystemUnderTest,
  { keepLogsIn, report }: FaultRunOptions,
): Promise<void> {
  if (keepLogsIn === undefined) return;
  for (const [name, { logFile }] of parts) await cp(logFile, path.join(keepLogsIn, `${name}.log`));
  await cp(path.dirname(auditLog), path.join(keepLogsIn, 'audit'), { recursive: true });
  report(`logs saved to ${keepLogsIn}`);
}

/**
 * Creates an estate and runs operators and masters against it until `stop` is called. They record what they see in
 * `history`.
 */
export async function startClients(
  system: ObservedSystem,
  history: RunHistory,
  { seed, canary, ttlMs, pauseMs }: { seed: number; canary: string; ttlMs: number; pauseMs?: number },
) {
  const stopping = new AbortController();
  const bridges = await Promise.all(MASTERS.map((id) => system.addMaster(id)));
  const fixedPids = await seedEstate(system.directApi);
  const send = createSender(system.api, history, canary);
  const shared = { history, canary, pauseMs, stop: stopping.signal };
  let client = 0;
  const nextClient = () => ({ client: ++client, random: createRandom(seed * 1000 + client) });
  const writers = Array.from({ length: WRITERS }, () =>
    runWriter({ ...shared, ...nextClient(), send, fixedPids }),
  );
  const buildMasterOptions = (index: number): MasterOptions => ({
    ...shared,
    ...nextClient(),
    ttlMs,
    master: MASTERS[index] as string,
    requestPillar: (bridges[index] as (typeof bridges)[number]).requestPillar,
  });
  const requesters = MASTERS.flatMap((_, index) =>
    Array.from({ length: REQUESTERS_PER_MASTER }, () => runMaster(buildMasterOptions(index))),
  );
  const probes = MINIONS.map((minion) => ({
    minion,
    options: buildMasterOptions(MASTERS.findIndex((id) => minion.startsWith(`${id}/`))),
  }));
  return {
    /** Returns true if every minion gets its pillar and the API responds. */
    async probe(): Promise<boolean> {
      const merged = await Promise.all(
        probes.map(({ minion, options }) => requestAndRecordPillar(options, minion)),
      );
      return merged.every(Boolean) && (await send('GET', '/masters')).outcome === 'ok';
    },
    async stop(): Promise<void> {
      stopping.abort();
      await Promise.all([...writers, ...requesters]);
    },
  };
}

async function runFaultPlan(
  { seed, faults: countOrSteps, limitMs, report }: FaultRunOptions,
  system: SystemUnderTest,
  history: RunHistory,
  probe: () => Promise<boolean>,
) {
  const deadlineMs = performance.now() + limitMs;
  const faultsByKind: FaultRunResult['faultsByKind'] = {};
  let faults = 0;
  let longestRecoveryMs = 0;
  let reportedCount = 0;
  const recentSteps: FaultStep[] = [];
  const recover = async () => {
    const tookMs = await waitForRecovery(system, history, probe, recentSteps);
    longestRecoveryMs = Math.max(longestRecoveryMs, tookMs);
    recentSteps.length = 0;
  };
  const recoverFully = async () => {
    await recover();
    await waitUntilHealthy(system.healthApis, history);
  };
  const steps =
    typeof countOrSteps === 'number' ? planFaults(seed, countOrSteps, system.targets) : countOrSteps;
  for (const step of steps) {
    if (performance.now() > deadlineMs) break;
    // A problem left over from an earlier fault would hide silence about this one.
    if (step.isSustained) await recoverFully();
    report(step.faults.map(({ kind, target }) => `${kind} ${target}`).join(', '));
    await injectFaults(step, system, history, probe);
    for (const { kind, detail } of history.violations.slice(reportedCount))
      report(`violation: ${kind}: ${detail}`);
    reportedCount = history.violations.length;
    await delay(step.calmMs);
    recentSteps.push(step);
    for (const { kind } of step.faults) faultsByKind[kind] = (faultsByKind[kind] ?? 0) + 1;
    faults += step.faults.length;
    if (!step.isSustained && recentSteps.length < RECOVER_EVERY) continue;
    await (step.isSustained ? recoverFully() : recover());
    report(`${faults} faults, ${history.operations.length} operations, ${history.merges.length} merges`);
  }
  await recoverFully();
  return { faults, faultsByKind, longestRecoveryMs };
}

/**
 * Waits until every service is ready and both requests and merges succeed.
 * @returns the milliseconds that this took
 */
async function waitForRecovery(
  system: SystemUnderTest,
  history: RunHistory,
  probe: () => Promise<boolean>,
  recentSteps: readonly FaultStep[],
): Promise<number> {
  const startedMs = performance.now();
  const areBackgroundClientsServed = async () =>
    (await Promise.all(system.backgroundClients.map(({ attempt }) => attempt()))).every(Boolean);
  const isRecovered = async () =>
    (await assertReady(system.services)) && (await probe()) && (await areBackgroundClientsServed());
  await waitFor('everything to work again', isRecovered, { limitMs: RECOVERY_TIMEOUT_MS, everyMs: 50 }).catch(
    (error: Error) =>
      recordViolation(history, 'no recovery', `${error.message}; after ${JSON.stringify(recentSteps)}`),
  );
  return Math.round(performance.now() - startedMs);
}
