import { type Journal, NO_FILE, type NodeFacts, type NodeProcess } from './node-facts.ts';

/** A node's desired state, and the timeouts for reaching it. */
export type NodePlan = {
  /** The reason the API server does not read the file. If it is set, no restart is attempted. */
  unread?: string | undefined;
  /** The SHA-256 of the bundle to write. */
  target: string;
  /** The SHA-256 of the key to write with the bundle, or undefined if no key is written. */
  keyTarget: string | undefined;
  /** The minimum time that the manifest stays parked (20 seconds by default). */
  minWaitMs: number;
  /** How long to wait for the old API server to exit. With a watch open, that takes up to a minute after SIGTERM. */
  goneTimeoutMs: number;
  /** How long the API server has to become ready after the manifest is restored. */
  readyTimeoutMs: number;
  file?: string;
  /**
   * Set if the API server reloads the file by itself (AuthenticationConfiguration), and undefined if it needs a
   * restart.
   */
  reload?: ReloadPlan | undefined;
};

export type ReloadPlan = {
  /**
   * How long the API server has to load the file once it is written. Without inotify events, the server checks only
   * once a minute.
   */
  timeoutMs: number;
  /** Whether to fall back to a restart if the API server does not report its loaded configuration. */
  otherwiseRestart: boolean;
};

export type NodeContext = {
  /** Whether the node's own API server is ready, as checked through the SSH connection. */
  ready: boolean;
  /** The reason this API server must not be stopped now, or undefined if it may be. */
  gate: string | undefined;
  /** For a reload without a restart, the reason the file must not change now. */
  gateReload?: string | undefined;
  /** The SHA-256 of the API server's loaded configuration, or undefined if it reports none. */
  loaded?: string | undefined;
};

/** The next step to take. The node is inspected again after each one. */
export type Action =
  | { do: 'nothing' }
  /** Writes the journal and backs up the current file before anything changes. */
  | { do: 'begin'; journal: Journal }
  | { do: 'write'; which: 'target' | 'previous' }
  | { do: 'write-key' }
  | { do: 'arm' }
  /** Resets the restorer's deadline, writes the journal, and then moves the manifest away. */
  | { do: 'park'; journal: Journal }
  | { do: 'unpark' }
  | { do: 'discard-parked' }
  | { do: 'roll-back'; journal: Journal }
  /** Removes the restorer, the journal and the backup. `failure` is set if the work ended in a rollback. */
  | { do: 'finish'; failure?: NonNullable<Journal['failure']> }
  | { do: 'wait'; phase: WaitPhase; reason: string }
  | { do: 'fail'; step: string; reason: string };
export type WaitPhase = 'Waiting' | 'Stopping' | 'Starting' | 'Reloading';

const MAX_PARKS = 2;

/**
 * Chooses a node's next step based only on its observed state. If the rotator is killed between two steps, the next
 * inspection shows everything needed to resume.
 */
export function nextAction(facts: NodeFacts, plan: NodePlan, around: NodeContext): Action {
  const { journal, manifest } = facts;
  if (manifest.where === 'both') return { do: 'discard-parked' };
  if (journal === undefined) return withoutJournal(facts, plan, around);
  if (manifest.where === 'missing') return lost(journal);
  if (manifest.where === 'parked') return whileParked(facts, journal, plan);
  return whileInPlace(facts, journal, plan, around);
}

function lost(journal: Journal | undefined): Action {
  const reason = 'the manifest of kube-apiserver is neither in its folder nor parked';
  return { do: 'fail', step: journal === undefined ? 'look' : 'unpark', reason };
}

function withoutJournal(facts: NodeFacts, plan: NodePlan, around: NodeContext): Action {
  const { manifest, ca } = facts;
  if (manifest.where === 'missing') return lost(undefined);
  if (manifest.where === 'parked') return { do: 'unpark' };
  if (!around.ready)
    return {
      do: 'wait',
      phase: 'Waiting',
      reason: 'its API server is not ready, so work on this node cannot start',
    };
  const apply = applyOf(plan, around);
  if (apply === undefined) return { do: 'fail', step: 'reload', reason: NO_PROOF };
  const isRead = apply === 'reload' ? around.loaded === plan.target : oldProcesses(facts).length === 0;
  if (ca?.hash === plan.target && isRead)
    return isKeyRight(facts, plan) ? { do: 'nothing' } : { do: 'write-key' };
  const gate = apply === 'reload' ? around.gateReload : around.gate;
  if (apply === 'restart' && plan.unread !== undefined)
    return { do: 'fail', step: 'look', reason: plan.unread };
  if (apply === 'restart' && facts.lacksTimer) return { do: 'fail', step: 'look', reason: NO_TIMER };
  if (gate !== undefined) return { do: 'wait', phase: 'Waiting', reason: gate };
  return { do: 'begin', journal: freshJournal(facts, plan, { previous: ca?.hash ?? NO_FILE, apply }) };
}

const NO_TIMER =
  'it has neither systemd nor cron, so nothing would restore the manifest after a reboot. Install cron';
const NO_PROOF =
  'its API server does not report the hash of its authentication configuration. Either it is older than Kubernetes 1.34, it runs without --authentication-config, or tls-rotator is not allowed to read /metrics. Set reload.restartWithoutMetric to restart it instead';

/**
 * Chooses between a restart and a reload. The choice is made once, while the API server is ready, and saved in the
 * journal.
 */
function applyOf({ reload }: NodePlan, { loaded }: NodeContext): Journal['apply'] {
  if (reload === undefined) return 'restart';
  if (loaded !== undefined) return 'reload';
  return reload.otherwiseRestart ? 'restart' : undefined;
}

function freshJournal(
  facts: NodeFacts,
  { target, file }: NodePlan,
  { previous, apply = 'restart' }: Pick<Journal, 'previous' | 'apply'>,
): Journal {
  const oldProcesses = facts.processes.map(({ id }) => id);
  const base: Journal = { version: 1, phase: 'forward', target, previous, oldProcesses, parks: 0, apply };
  return file === undefined ? base : { ...base, file };
}

/**
 * Chooses the next step while the manifest is parked. The API server is down, so the work must continue no matter what
 * else has changed.
 */
function whileParked(facts: NodeFacts, journal: Journal, plan: NodePlan): Action {
  const write = writeIfNeeded(facts, journal);
  if (write !== undefined) return write;
  const { ageMs } = facts.manifest;
  const remaining = facts.processes.length;
  if (remaining > 0 && ageMs < plan.goneTimeoutMs)
    return { do: 'wait', phase: 'Stopping', reason: 'the old API server has not exited yet' };
  if (ageMs < plan.minWaitMs)
    return {
      do: 'wait',
      phase: 'Stopping',
      reason: 'the manifest stays parked until the minimum wait is over',
    };
  return { do: 'unpark' };
}

function whileInPlace(facts: NodeFacts, journal: Journal, plan: NodePlan, around: NodeContext): Action {
  // The source has changed since work started. A rollback should still restore the original file.
  if (journal.phase === 'forward' && journal.target !== plan.target)
    return { do: 'begin', journal: freshJournal(facts, plan, journal) };
  const write = writeIfNeeded(facts, journal);
  if (write !== undefined) return write;
  if (journal.phase === 'forward' && !isKeyRight(facts, plan)) return { do: 'write-key' };
  if (journal.apply === 'reload') return reloadNext(facts, journal, plan, around);
  if (isOld(facts, journal)) return restartNext(facts, journal, around);
  if (facts.processes.length > 0 && around.ready)
    return journal.failure === undefined ? { do: 'finish' } : { do: 'finish', failure: journal.failure };
  // Count from the most recent change to the node.
  const sinceMs = Math.min(facts.manifest.ageMs, facts.ca?.ageMs ?? Number.POSITIVE_INFINITY);
  if (sinceMs < plan.readyTimeoutMs)
    return { do: 'wait', phase: 'Starting', reason: 'the API server is not ready yet' };
  const output = facts.processes.length > 0 ? 'it runs but is not ready' : 'no kube-apiserver is running';
  return giveUp(facts, journal, { step: 'start', output });
}

/**
 * Chooses the next step of a reload. The API server reloads the file by itself and reports which version it has loaded.
 * If it rejects the new file, it keeps using the old one.
 */
function reloadNext(facts: NodeFacts, journal: Journal, plan: NodePlan, around: NodeContext): Action {
  const wanted = journal.phase === 'forward' ? journal.target : journal.previous;
  if (around.ready && around.loaded === wanted)
    return journal.failure === undefined ? { do: 'finish' } : { do: 'finish', failure: journal.failure };
  if ((facts.ca?.ageMs ?? 0) < (plan.reload?.timeoutMs ?? RELOAD_TIMEOUT_MS))
    return { do: 'wait', phase: 'Reloading', reason: 'its API server has not read the file yet' };
  const output =
    around.loaded === undefined
      ? 'its API server does not report which configuration it uses'
      : 'its API server is still using a different file. Either it rejected this one (see its log), or it cannot see the change (a file that is mounted on its own is never updated)';
  return giveUp(facts, journal, { step: 'reload', output });
}

/** The timeout for a reload in progress if the spec has since switched to restarts. */
const RELOAD_TIMEOUT_MS = 180_000;

/** The running process has not read the file, so restart it as soon as the other API servers can cover for it. */
function restartNext(facts: NodeFacts, journal: Journal, around: NodeContext): Action {
  if (journal.parks >= MAX_PARKS)
    return giveUp(facts, journal, { step: 'stop', output: 'the old API server did not exit' });
  // During a rollback the node is already broken, so taking it down harms no client.
  if (around.gate !== undefined && (journal.phase === 'forward' || around.ready))
    return { do: 'wait', phase: 'Waiting', reason: around.gate };
  if (!facts.armed) return { do: 'arm' };
  return { do: 'park', journal: { ...journal, parks: journal.parks + 1 } };
}

/** Rolls back to the old CA once. If that fails too, an operator has to step in. */
function giveUp(facts: NodeFacts, journal: Journal, failure: NonNullable<Journal['failure']>): Action {
  if (journal.phase === 'back') {
    const first = journal.failure;
    const before = first === undefined ? '' : `; before that: ${first.step}: ${first.output}`;
    return { do: 'fail', step: failure.step, reason: `${failure.output}, even with the old CA${before}` };
  }
  const oldProcesses = facts.processes.map(({ id }) => id);
  return { do: 'roll-back', journal: { ...journal, phase: 'back', parks: 0, oldProcesses, failure } };
}

function writeIfNeeded(facts: NodeFacts, journal: Journal): Action | undefined {
  const present = facts.ca?.hash ?? NO_FILE;
  if (journal.phase === 'back')
    return present === journal.previous ? undefined : { do: 'write', which: 'previous' };
  return present === journal.target ? undefined : { do: 'write', which: 'target' };
}

/** Whether the key file is up to date. No process reads it at run time, so changing it needs no restart. */
function isKeyRight(facts: NodeFacts, plan: NodePlan): boolean {
  return plan.keyTarget === undefined || facts.keyHash === plan.keyTarget;
}

function oldProcesses(facts: NodeFacts): readonly NodeProcess[] {
  const { ca } = facts;
  return ca === undefined ? [] : facts.processes.filter(({ ageMs }) => ageMs >= ca.ageMs);
}

/**
 * Whether an old API server process is still running. It checks process IDs as well as ages, because IDs are unaffected
 * by clock changes.
 */
function isOld(facts: NodeFacts, journal: Journal): boolean {
  return (
    oldProcesses(facts).length > 0 || facts.processes.some(({ id }) => journal.oldProcesses.includes(id))
  );
}

/** Whether the node has work in progress, which must be finished before any other node is started. */
export function isUnfinished(facts: NodeFacts): boolean {
  return facts.journal !== undefined || facts.manifest.where === 'parked' || facts.manifest.where === 'both';
}
