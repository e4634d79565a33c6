import {
  type ApiServerProcess,
  getMsSinceChange,
  getNodeCaHash,
  MISSING_FILE_HASH,
  type NodeFacts,
  type NodeJournal,
  type StepFailure,
} from './node-facts.ts';
import {
  appendNodeState,
  describeDuplicateManifests,
  describeFailedRollback,
  describeRolledBack,
  NO_CONFIG_HASH_MESSAGE,
  NO_MANIFEST_MESSAGE,
  NO_SYSTEMD_OR_CRON_MESSAGE,
} from './node-messages.ts';

/** A node's desired state, and the timeouts for reaching it. */
export type NodePlan = {
  /** Identifies this attempt at a rollout. It changes with the source, the spec and the retry annotation. */
  attempt: string;
  /** The attempt that the status shows as stopped, if any. */
  stoppedAttempt?: string | undefined;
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

export type ApiServerStateAndGates = {
  /** Whether the node's own API server is ready, as checked through the SSH connection. */
  ready: boolean;
  /** The address that was checked and the error, if it is not ready. */
  probeError?: string | undefined;
  /** Whether the API server has crashed repeatedly since the node was last changed. */
  isCrashLoop?: boolean;
  /** The reason this API server must not be stopped now, or undefined if it may be. */
  gate: string | undefined;
  /** For a reload without a restart, the reason the file must not change now. */
  gateReload?: string | undefined;
  /** The SHA-256 of the API server's loaded configuration, or undefined if it reports none. */
  loaded?: string | undefined;
};

/** The next step to take. The node is inspected again after each one. */
export type NodeAction =
  | { do: 'nothing' }
  /** Writes the journal and backs up the current file before anything changes. */
  | { do: 'begin'; journal: NodeJournal }
  | { do: 'write'; which: 'target' | 'previous' }
  | { do: 'write-key' }
  /** Starts the restorer, which puts the manifest and the old CA back if the work is never finished. */
  | { do: 'arm' }
  /** Resets the restorer's deadline, writes the journal, and then moves the manifest away. */
  | { do: 'park'; journal: NodeJournal }
  | { do: 'unpark' }
  | { do: 'discard-parked' }
  /** Saves the API server's log and writes the journal. */
  | { do: 'roll-back'; journal: NodeJournal }
  /** Writes the journal of a rollback that starts over. */
  | { do: 'resume'; journal: NodeJournal }
  /** Changes an annotation in the manifest, so that the kubelet sees a new pod and forgets its back-off. */
  | { do: 'annotate'; journal: NodeJournal }
  /** Removes the restorer and retires the journal. `failure` is set if the rollout has to stop. */
  | { do: 'finish'; failure?: StepFailure }
  | { do: 'wait'; phase: WaitPhase; reason: string; isGated?: true }
  | { do: 'fail'; step: string; reason: string; isRolledBack?: true };
export type WaitPhase = 'Waiting' | 'Stopping' | 'Starting' | 'Reloading';

const MAX_PARKS = 2;
/** The longest that a kubelet waits before it starts a crashed container again. */
const MAX_BACK_OFF_MS = 300_000;

/**
 * Chooses a node's next step based only on its observed state. If the rotator is killed between two steps, the next
 * inspection shows everything needed to resume.
 */
export function chooseNextAction(
  facts: NodeFacts,
  plan: NodePlan,
  context: ApiServerStateAndGates,
): NodeAction {
  const { journal, manifest } = facts;
  if (manifest.where === 'both') return { do: 'discard-parked' };
  if (manifest.where === 'missing')
    return failWithState(facts, journal ? 'unpark' : 'look', NO_MANIFEST_MESSAGE);
  if (journal === undefined) return chooseWithoutJournal(facts, plan, context);
  if (manifest.where === 'parked') return chooseWhileParked(facts, journal, plan);
  return journal.phase === 'forward'
    ? chooseForwardAction(facts, journal, plan, context)
    : chooseRollbackAction(facts, journal, plan, context);
}

function failWithState(facts: NodeFacts, step: string, problem: string): NodeAction {
  return { do: 'fail', step, reason: appendNodeState(problem, facts) };
}

function toFailAction({ step, output }: StepFailure): Extract<NodeAction, { do: 'fail' }> {
  return { do: 'fail', step, reason: output };
}

function chooseWithoutJournal(facts: NodeFacts, plan: NodePlan, context: ApiServerStateAndGates): NodeAction {
  const { manifest, ca, lastJournal } = facts;
  if (manifest.where === 'parked') return { do: 'unpark' };
  const apply = chooseApplyMode(plan, context);
  const downReason = findApiServerDownReason(facts, context, apply);
  if (downReason !== undefined)
    return { do: 'wait', phase: 'Waiting', reason: `${downReason}, so work on this node cannot start` };
  if (apply === undefined) return failWithState(facts, 'reload', NO_CONFIG_HASH_MESSAGE);
  const isRead = apply === 'reload' ? context.loaded === plan.target : listOldProcesses(facts).length === 0;
  if (ca?.hash === plan.target && isRead && findUnreadReason(facts) === undefined)
    return isKeyCurrent(facts, plan) ? { do: 'nothing' } : { do: 'write-key' };
  // The status may have missed the failure while the API server was down, and trying again would repeat the outage.
  if (lastJournal?.attempt === plan.attempt)
    return { ...toFailAction(describeRolledBack(facts, lastJournal)), isRolledBack: true };
  const problem = findSetupProblem(facts, apply);
  if (problem !== undefined) return failWithState(facts, 'look', problem);
  const gate = apply === 'reload' ? context.gateReload : context.gate;
  if (gate !== undefined) return { do: 'wait', phase: 'Waiting', reason: gate, isGated: true };
  return { do: 'begin', journal: createJournal(facts, plan, { previous: getNodeCaHash(facts), apply }) };
}

/**
 * Explains why a node has no API server to work with. A reload is proven by the server's own report, but a restart
 * needs a process to inspect.
 */
export function findApiServerDownReason(
  { processes }: Pick<NodeFacts, 'processes'>,
  { ready, probeError }: Pick<ApiServerStateAndGates, 'ready' | 'probeError'>,
  apply: NodeJournal['apply'],
): string | undefined {
  if (!ready) return `its API server is not ready${parenthesize(probeError)}`;
  return apply === 'restart' && processes.length === 0 ? 'it has no process named kube-apiserver' : undefined;
}

function parenthesize(text: string | undefined): string {
  return text === undefined ? '' : ` (${text})`;
}

/** Explains why writing the file would not reliably change the CAs that the API server trusts. */
function findSetupProblem(facts: NodeFacts, apply: NodeJournal['apply']): string | undefined {
  const duplicatesProblem = describeDuplicateManifests(facts);
  if (apply === 'reload') return duplicatesProblem ?? findUnreadReason(facts);
  return duplicatesProblem ?? facts.unread ?? (facts.lacksTimer ? NO_SYSTEMD_OR_CRON_MESSAGE : undefined);
}

/** One process that reads the file is enough, because a node may also host the API servers of other clusters. */
function findUnreadReason({ processes }: NodeFacts): string | undefined {
  return processes.some(({ unread }) => unread === undefined) ? undefined : processes[0]?.unread;
}

/**
 * Chooses between a restart and a reload. The choice is made once, while the API server is ready, and saved in the
 * journal.
 */
function chooseApplyMode({ reload }: NodePlan, { loaded }: ApiServerStateAndGates): NodeJournal['apply'] {
  if (reload === undefined) return 'restart';
  if (loaded !== undefined) return 'reload';
  return reload.otherwiseRestart ? 'restart' : undefined;
}

function createJournal(
  facts: NodeFacts,
  { target, file }: NodePlan,
  { previous, apply = 'restart' }: Pick<NodeJournal, 'previous' | 'apply'>,
): NodeJournal {
  const oldProcesses = facts.processes.map(({ id }) => id);
  const base: NodeJournal = { version: 1, phase: 'forward', target, previous, oldProcesses, parks: 0, apply };
  return file === undefined ? base : { ...base, file };
}

/**
 * Chooses the next step while the manifest is parked. The API server is down, so the work must continue no matter what
 * else has changed.
 */
function chooseWhileParked(facts: NodeFacts, journal: NodeJournal, plan: NodePlan): NodeAction {
  const write = chooseWriteAction(facts, journal);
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

function chooseForwardAction(
  facts: NodeFacts,
  journal: NodeJournal,
  plan: NodePlan,
  context: ApiServerStateAndGates,
): NodeAction {
  // The source has changed since work started. A rollback should still restore the original file.
  if (journal.target !== plan.target) return { do: 'begin', journal: createJournal(facts, plan, journal) };
  const write = chooseWriteAction(facts, journal);
  if (write !== undefined) return chooseBeforeWrite(facts, journal, context) ?? write;
  if (!isKeyCurrent(facts, plan)) return { do: 'write-key' };
  const needsRestart = journal.apply !== 'reload' && hasOldProcess(facts, journal);
  const problem = describeDuplicateManifests(facts) ?? (needsRestart ? undefined : findUnreadReason(facts));
  const failure = context.ready && problem !== undefined ? { step: 'look', output: problem } : undefined;
  const outcome = failure ?? chooseApplyAction(facts, journal, plan, context);
  if ('do' in outcome) return outcome;
  const oldProcesses = facts.processes.map(({ id }) => id);
  const rollbackFields = {
    phase: 'back',
    parks: 0,
    oldProcesses,
    failure: outcome,
    attempt: plan.attempt,
  } as const;
  return { do: 'roll-back', journal: { ...journal, ...rollbackFields } };
}

/** An API server may restart at any time, so an untested CA is written only when the node can take it back by itself. */
function chooseBeforeWrite(
  facts: NodeFacts,
  journal: NodeJournal,
  { gate }: ApiServerStateAndGates,
): NodeAction | undefined {
  if (journal.apply === 'reload') return undefined;
  if (gate !== undefined && getNodeCaHash(facts) === journal.previous)
    return { do: 'wait', phase: 'Waiting', reason: gate, isGated: true };
  return facts.armed ? undefined : { do: 'arm' };
}

/** Restores the old CA. If the API server fails with that too, an operator has to step in. */
function chooseRollbackAction(
  facts: NodeFacts,
  journal: NodeJournal,
  plan: NodePlan,
  context: ApiServerStateAndGates,
): NodeAction {
  if ((journal.resumed ?? journal.attempt) !== plan.attempt)
    return { do: 'resume', journal: buildResumedJournal(journal, plan) };
  const write = chooseWriteAction(facts, journal);
  if (write !== undefined) return write;
  const outcome = isFileRestoreEnough(facts, journal, plan, context)
    ? FINISH
    : chooseApplyAction(facts, journal, plan, context);
  if (!('do' in outcome)) return toFailAction(describeFailedRollback(facts, journal, outcome));
  // A failure that someone has already answered with a retry must not stop the rollout again.
  const shouldStop = plan.attempt === journal.attempt || plan.attempt === plan.stoppedAttempt;
  return outcome.do === 'finish' && shouldStop
    ? { do: 'finish', failure: describeRolledBack(facts, journal) }
    : outcome;
}

/** Gives a rollback all of its tries again. Writing the journal also restarts its timeouts. */
function buildResumedJournal(journal: NodeJournal, plan: NodePlan): NodeJournal {
  const { annotated: _, ...rest } = journal;
  return {
    ...rest,
    parks: 0,
    attempt: journal.attempt ?? plan.stoppedAttempt ?? (journal.target === plan.target ? plan.attempt : ''),
    resumed: plan.attempt,
  };
}

/**
 * Whether restoring the file completes a rollback, because the API server is ready and never failed to start. The node
 * does not count as done afterward unless its server has read the file.
 */
function isFileRestoreEnough(
  facts: NodeFacts,
  journal: NodeJournal,
  plan: NodePlan,
  { ready }: ApiServerStateAndGates,
): boolean {
  if (!ready) return false;
  if (journal.apply === 'reload')
    return findUnreadReason(facts) !== undefined || isReloadOverdue(facts, plan);
  return journal.failure?.step !== 'start' && journal.annotated === undefined;
}

const FINISH: NodeAction = { do: 'finish' };

/** Chooses the next step toward an API server that runs with the node's file, or says why that has failed. */
function chooseApplyAction(
  facts: NodeFacts,
  journal: NodeJournal,
  plan: NodePlan,
  context: ApiServerStateAndGates,
): NodeAction | StepFailure {
  if (journal.apply === 'reload') return chooseReloadAction(facts, journal, plan, context);
  if (hasOldProcess(facts, journal)) return chooseRestartAction(facts, journal, context);
  const isRunning = facts.processes.length > 0;
  if (isRunning && context.ready) return FINISH;
  if (!isRunning && needsAnnotation(journal)) return { do: 'annotate', journal };
  // After a rollback there is nothing else to try, so the old CA gets the whole timeout.
  if (journal.phase === 'forward' && context.isCrashLoop)
    return { step: 'start', output: 'the API server keeps crashing' };
  if (getMsSinceChange(facts) < plan.readyTimeoutMs + (journal.annotated === false ? MAX_BACK_OFF_MS : 0))
    return { do: 'wait', phase: 'Starting', reason: 'the API server is not ready yet' };
  const notReady = `it runs but is not ready${parenthesize(context.probeError)}`;
  return { step: 'start', output: isRunning ? notReady : 'no kube-apiserver is running' };
}

function needsAnnotation({ phase, annotated }: NodeJournal): boolean {
  return phase === 'back' && annotated === undefined;
}

/**
 * Chooses the next step of a reload. The API server reloads the file by itself and reports which version it has loaded.
 * If it rejects the new file, it keeps using the old one.
 */
function chooseReloadAction(
  facts: NodeFacts,
  journal: NodeJournal,
  plan: NodePlan,
  context: ApiServerStateAndGates,
): NodeAction | StepFailure {
  const expectedHash = journal.phase === 'forward' ? journal.target : journal.previous;
  if (context.ready && context.loaded === expectedHash) return FINISH;
  if (!isReloadOverdue(facts, plan))
    return { do: 'wait', phase: 'Reloading', reason: 'its API server has not read the file yet' };
  const output =
    context.loaded === undefined
      ? 'its API server does not report which configuration it uses'
      : 'its API server is still using a different file. Either it rejected this one, or it cannot see the change (a file that is mounted on its own is never updated)';
  return { step: 'reload', output: findApiServerDownReason(facts, context, 'reload') ?? output };
}

function isReloadOverdue(facts: NodeFacts, { reload }: NodePlan): boolean {
  return getMsSinceChange(facts) >= (reload?.timeoutMs ?? RELOAD_TIMEOUT_MS);
}

/** The timeout for a reload in progress if the spec has since switched to restarts. */
const RELOAD_TIMEOUT_MS = 180_000;

/** The running process has not read the file, so restart it as soon as the other API servers can cover for it. */
function chooseRestartAction(
  facts: NodeFacts,
  journal: NodeJournal,
  context: ApiServerStateAndGates,
): NodeAction | StepFailure {
  if (journal.parks >= MAX_PARKS) return { step: 'stop', output: 'the old API server did not exit' };
  // During a rollback the node is already broken, so taking it down harms no client.
  if (context.gate !== undefined && (journal.phase === 'forward' || context.ready))
    return { do: 'wait', phase: 'Waiting', reason: context.gate, isGated: true };
  if (needsAnnotation(journal)) return { do: 'annotate', journal };
  if (!facts.armed) return { do: 'arm' };
  return { do: 'park', journal: { ...journal, parks: journal.parks + 1 } };
}

function chooseWriteAction(
  facts: NodeFacts,
  { phase, target, previous }: NodeJournal,
): NodeAction | undefined {
  const currentHash = getNodeCaHash(facts);
  if (phase === 'forward') return currentHash === target ? undefined : { do: 'write', which: 'target' };
  // Any other content is an operator's repair, which may be all that lets the API server start.
  const isOurs = currentHash === target || currentHash === MISSING_FILE_HASH;
  return isOurs && currentHash !== previous ? { do: 'write', which: 'previous' } : undefined;
}

/** Whether the key file is up to date. No process reads it at run time, so changing it needs no restart. */
function isKeyCurrent(facts: NodeFacts, plan: NodePlan): boolean {
  return plan.keyTarget === undefined || facts.keyHash === plan.keyTarget;
}

function listOldProcesses(facts: NodeFacts): readonly ApiServerProcess[] {
  const { ca } = facts;
  return ca === undefined ? [] : facts.processes.filter(({ ageMs }) => ageMs >= ca.ageMs);
}

/**
 * Whether an old API server process is still running. It checks process IDs as well as ages, because IDs are unaffected
 * by clock changes.
 */
function hasOldProcess(facts: NodeFacts, journal: NodeJournal): boolean {
  return (
    listOldProcesses(facts).length > 0 || facts.processes.some(({ id }) => journal.oldProcesses.includes(id))
  );
}

/** Whether the node has work in progress, which must be finished before any other node is started. */
export function hasUnfinishedWork(facts: NodeFacts): boolean {
  return facts.journal !== undefined || facts.manifest.where === 'parked' || facts.manifest.where === 'both';
}
