import { setMaxListeners } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { hostname } from 'node:os';
import type { PeerChannel } from '@colonnade/contracts';
import { createReadinessTracker, type ReadinessTracker } from '../health.ts';
import { type NextRound, startJob } from '../jobs/job.ts';
import type { Logger } from '../telemetry.ts';
import { createFitnessEvaluator, type FitnessVerdict } from './evaluator.ts';
import { PEER_POLL_INTERVAL_MS, startPeerTracker } from './peers.ts';

export type FitnessOptions = {
  service: string;
  /** Set it if only some of the service's processes can replace this one. */
  role?: string;
  hostName: string | undefined;
  channel: PeerChannel;
  /**
   * Checks, which fail by throwing, of things that a sibling might still have. Leave out backlogs, because moving the
   * work would only overload the others. The clock is always checked.
   */
  checks: Readonly<Record<string, () => unknown>>;
  /** Whether this process could take a sibling's work right now, provided that its checks pass. */
  canTakeOver?(): boolean;
  fallbackRegistry?: FallbackFitnessRegistry;
  health: Pick<ReadinessTracker, 'setFitness'>;
  logger: Pick<Logger, 'info' | 'warn'>;
};

/** A second place to learn of a fit sibling, for a service that would keep taking work without NATS. */
export type FallbackFitnessRegistry = { reportFit(): Promise<void>; hasFitSibling(): Promise<boolean> };

export type FitnessMonitor = AsyncDisposable & {
  /** While this is true, the process must take no new work. */
  isStandingDown(): boolean;
  /** Whether a problem has persisted, even if no sibling is known to be better off. */
  isUnfit(): boolean;
  /** Returns a signal that aborts as soon as `isStandingDown()` changes. */
  nextChange(): AbortSignal;
};

const CHECK_INTERVAL_MS = 3000;
const RECHECK_INTERVAL_MS = 1000;
const BOOT_ID_FILE = '/proc/sys/kernel/random/boot_id';

/** Decides when this process leaves its work to its siblings. A process without siblings runs no checks. */
export function startFitnessMonitor(options: FitnessOptions): FitnessMonitor {
  const { service, role = '', channel, fallbackRegistry, health, logger, canTakeOver = () => true } = options;
  const evaluate = createFitnessEvaluator();
  let verdict: FitnessVerdict = { problem: undefined, standsDown: false };
  let isPassing = false;
  let change = createChangeController();
  const isHealthy = () => isPassing && verdict.problem === undefined;
  const peers = startPeerTracker({
    channel,
    service,
    role,
    host: options.hostName ?? getMachineId(),
    isFit: () => isHealthy() && canTakeOver(),
    onNewPeer: () => job.wake(),
  });
  const localHealth = createReadinessTracker();
  for (const [name, check] of Object.entries(options.checks))
    localHealth.addCheck(name, async () => void (await check()));

  const findProblem = async (): Promise<string | undefined> => {
    const failed = (await localHealth.ready()).checks.find(({ ok }) => !ok);
    return peers.findClockProblem() ?? (failed && `${failed.name}: ${failed.reason}`);
  };
  const applyVerdict = (next: FitnessVerdict): void => {
    const hasChanged = next.standsDown !== verdict.standsDown;
    verdict = next;
    health.setFitness(next);
    if (!hasChanged) return;
    if (next.standsDown) logger.warn({ reason: next.problem }, 'leaving the work to other processes');
    else if (next.problem === undefined) logger.info({}, 'taking work again');
    else
      logger.warn({ reason: next.problem }, 'taking work again, because no other process is known to be fit');
    const previousChange = change;
    change = createChangeController();
    previousChange.abort();
  };
  const runChecks = async (): Promise<NextRound> => {
    if (!peers.hasMetSibling()) {
      peers.poll();
      return { pauseMs: PEER_POLL_INTERVAL_MS };
    }
    if (!isHealthy() || peers.isDue()) peers.poll();
    const problem = await findProblem();
    isPassing = problem === undefined;
    const hasFitPeer =
      !isHealthy() && (peers.hasFitSibling() || (await fallbackRegistry?.hasFitSibling()) === true);
    applyVerdict(evaluate({ atMs: performance.now(), problem, hasFitPeer }));
    if (!isHealthy()) return { pauseMs: RECHECK_INTERVAL_MS };
    await fallbackRegistry?.reportFit();
  };
  const job = startJob({
    everyMs: CHECK_INTERVAL_MS,
    run: runChecks,
    logFailure: (err) => logger.warn({ err }, 'cannot check whether this process is fit to work'),
  });

  return {
    isStandingDown: () => verdict.standsDown,
    isUnfit: () => verdict.problem !== undefined,
    nextChange: () => change.signal,
    async [Symbol.asyncDispose]() {
      peers[Symbol.dispose]();
      await job.stop();
    },
  };
}

/** Each endpoint listens for the change, so Node.js must not warn of a leak. */
function createChangeController(): AbortController {
  const change = new AbortController();
  setMaxListeners(0, change.signal);
  return change;
}

/** The containers on one machine have their own host names, but share the kernel's clock and boot ID. */
function getMachineId(): string {
  return existsSync(BOOT_ID_FILE) ? readFileSync(BOOT_ID_FILE, 'utf8').trim() : hostname();
}
