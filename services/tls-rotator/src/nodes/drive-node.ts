import { ColonnadeError, toColonnadeError } from '@colonnade/contracts';
import { pause } from '@colonnade/service-kit';
import { computeBackoffMs, STANDARD_JITTER } from '@colonnade/service-kit/backoff';
import { setManifestAnnotation } from '../rules/annotate.ts';
import { sha256Hex } from '../rules/certificates.ts';
import { type ApiServerStarts, addApiServerStarts, isCrashLoop, NO_STARTS } from '../rules/crash-loop.ts';
import type { NodeFacts, NodeJournal } from '../rules/node-facts.ts';
import { appendNodeState, describeRollingBack } from '../rules/node-messages.ts';
import {
  type ApiServerStateAndGates,
  chooseNextAction,
  hasUnfinishedWork,
  type NodeAction,
  type NodePlan,
} from '../rules/node-state-machine.ts';
import type { OidcSpec } from '../spec.ts';
import type { NodePhase } from '../status.ts';
import type { NodeSession, NodeSessionAccess } from './session.ts';

export type DriveNodeJob = {
  session: NodeSession;
  access: NodeSessionAccess;
  oidc: OidcSpec;
  plan: NodePlan;
  payload: Payload;
  /**
   * Returns the reasons, if any, that the node's API server must not be stopped or its file changed right now. Called
   * before each step.
   */
  checkGates: () => Promise<Gates>;
  /** Whether work on a node may start, which requires being the leader and not being paused. */
  canBegin: () => boolean;
  isLeader: () => boolean;
  /** Whether the source or spec has changed since this job started. */
  isOutdated: () => boolean;
  isClusterReachable: () => Promise<boolean>;
  /** Whether the API server of any other node is ready. */
  hasReadyPeer: () => Promise<boolean>;
  pollMs: number;
  stop: AbortSignal;
  onPhase: (phase: NodePhase, message: string, facts: NodeFacts, isGated?: boolean) => Promise<void>;
  onStep: (step: string, ms: number) => Promise<void>;
  onStepFailed: (step: string, error: ColonnadeError) => Promise<void>;
};

type Gates = Pick<ApiServerStateAndGates, 'gate' | 'gateReload'>;

export type DriveNodeResult =
  | { end: 'done' }
  /** `isGated` is set if it waits for the reason that `checkGates` gave. */
  | { end: 'waiting'; message: string; isGated?: true }
  /** No other node is touched until someone retries the rollout or the source changes. */
  | { end: 'stopped'; step: string; output: string; unfinished: boolean };

/** This is low because retries only help with a bad connection, not with a full or read-only disk. */
const MAX_HELPER_ATTEMPTS = 3;

/**
 * Works on one node until it is done, has to wait for other nodes, or needs an operator. While the manifest is parked,
 * the work continues unless another rotator takes it over, because it needs only this node and not the cluster's API
 * or the Lease.
 */
export async function driveNode(job: DriveNodeJob): Promise<DriveNodeResult> {
  const failures = new Map<NodeAction['do'], number>();
  const state: NodeState = { facts: undefined, parkedUntilMs: 0, starts: NO_STARTS, journals: new Set() };
  for (;;) {
    let action: NodeAction = { do: 'nothing' };
    try {
      const facts = await refreshNodeState(job, state);
      if (isTakenOver(state, facts)) return { end: 'waiting', message: 'another tls-rotator has taken over' };
      action = await decideNextAction(job, facts, state.starts);
      failures.delete('nothing');
      const result = await runStep(job, action, state, facts);
      if (result !== undefined) return result;
    } catch (cause) {
      const error = toColonnadeError(cause);
      const count = (failures.get(action.do) ?? 0) + 1;
      failures.set(action.do, count);
      await job.onStepFailed(action.do, error);
      const isPossiblyParked =
        performance.now() < state.parkedUntilMs && (action.do !== 'park' || error.retryable);
      if (!isPossiblyParked && count >= MAX_HELPER_ATTEMPTS) {
        const result = giveUp(error, action, state.facts);
        if (result.end === 'stopped' || (await canHandOver(job, state.facts))) return result;
      }
      await pause(
        computeBackoffMs(count, { firstMs: job.pollMs, maxMs: 10_000, jitter: STANDARD_JITTER }),
        job.stop,
      );
    }
    if (job.stop.aborted)
      return { end: 'waiting', message: 'tls-rotator is stopping; the next leader will continue' };
  }
}

/**
 * The node's last known state. Its manifest may be parked until `parkedUntilMs`, after which the node restores it on its
 * own.
 */
type NodeState = {
  facts: NodeFacts | undefined;
  parkedUntilMs: number;
  starts: ApiServerStarts;
  /** The journals that this job started from, saw as the leader, or tried to write. */
  journals: Set<string>;
};

async function refreshNodeState(job: DriveNodeJob, state: NodeState): Promise<NodeFacts> {
  const facts = await job.session.readFacts(job.access);
  const { where, ageMs } = facts.manifest;
  if (facts.journal !== undefined && (state.facts === undefined || job.isLeader()))
    state.journals.add(toJournalKey(facts.journal));
  state.facts = facts;
  state.starts = addApiServerStarts(state.starts, facts);
  state.parkedUntilMs =
    where === 'parked' ? performance.now() + computeManifestRestoreTimeoutMs(job.oidc) - ageMs : 0;
  return facts;
}

/**
 * Whether another rotator has written the journal since this one lost the Lease. Its plan may be newer, and the two
 * would undo each other's steps. If neither has the Lease, the one that wrote last continues.
 */
function isTakenOver({ journals }: NodeState, { journal }: NodeFacts): boolean {
  return journal !== undefined && !journals.has(toJournalKey(journal));
}

/** Leaves out `annotated`, which is known only after its step has begun. */
function toJournalKey(journal: NodeJournal): string {
  return JSON.stringify({ ...journal, annotated: undefined });
}

/** @returns undefined if there is more to do */
async function runStep(
  job: DriveNodeJob,
  action: NodeAction,
  state: NodeState,
  facts: NodeFacts,
): Promise<DriveNodeResult | undefined> {
  if (isNewWork(action, facts) && !job.canBegin()) {
    const message = 'work on a new node cannot start right now';
    await job.onPhase('Waiting', message, facts);
    return { end: 'waiting', message };
  }
  const isGated = action.do === 'wait' && action.isGated === true;
  await job.onPhase(
    toNodePhase(action, facts.journal),
    describeAction(action, facts.journal),
    facts,
    isGated,
  );
  if (action.do === 'nothing') return { end: 'done' };
  if (action.do === 'fail')
    return { end: 'stopped', step: action.step, output: action.reason, unfinished: hasUnfinishedWork(facts) };
  if (action.do === 'wait') {
    if (await canLeaveNode(job, facts, action))
      return { end: 'waiting', message: action.reason, ...(isGated && { isGated }) };
    await pause(job.pollMs, job.stop);
    return undefined;
  }
  if (action.do === 'park')
    state.parkedUntilMs = performance.now() + computeManifestRestoreTimeoutMs(job.oidc);
  if ('journal' in action) state.journals.add(toJournalKey(action.journal));
  await applyChange(job, action);
  state.starts = NO_STARTS;
  if (action.do !== 'finish' || facts.journal?.phase !== 'back') return undefined;
  // The plan was made for the work that has just been undone, so leave a new attempt to the next pass.
  return action.failure === undefined
    ? { end: 'waiting', message: 'the rollback is complete, so the rollout starts again' }
    : { end: 'stopped', ...action.failure, unfinished: false };
}

/**
 * Reporting a rollback is not new work. The Lease expires while the only API server is down, so the next leader may
 * finish the node first, and both must then write the same status.
 */
function isNewWork(action: NodeAction, facts: NodeFacts): boolean {
  if (action.do === 'nothing' || action.do === 'wait' || (action.do === 'fail' && action.isRolledBack))
    return false;
  return action.do === 'begin' || !hasUnfinishedWork(facts);
}

/**
 * A failed inspection only means that the node is unreachable, but a failed step means that something is wrong on the
 * node.
 */
function giveUp(error: ColonnadeError, action: NodeAction, facts: NodeFacts | undefined): DriveNodeResult {
  if (error.retryable || action.do === 'nothing' || facts === undefined)
    return { end: 'waiting', message: error.message };
  return {
    end: 'stopped',
    step: action.do,
    output: appendNodeState(error.message, facts),
    unfinished: hasUnfinishedWork(facts),
  };
}

async function decideNextAction(
  job: DriveNodeJob,
  facts: NodeFacts,
  starts: ApiServerStarts,
): Promise<NodeAction> {
  if (facts.manifest.where !== 'in-place')
    return chooseNextAction(facts, job.plan, { ready: false, gate: undefined });
  const { ready, probeError } = await job.session.inspectServer(job.access);
  const usesReload = job.plan.reload !== undefined || facts.journal?.apply === 'reload';
  const loaded = ready && usesReload ? await job.session.fetchLoadedHash(job.access) : undefined;
  const server = { ready, probeError, loaded, isCrashLoop: isCrashLoop(starts, facts) };
  return chooseNextAction(facts, job.plan, { ...server, ...(await job.checkGates()) });
}

/**
 * Whether the rotator may move on from a node that has to wait. An API server that is starting may answer once and then
 * crash, so its node is left only if the next pass can reach the cluster through another one.
 */
async function canLeaveNode(
  job: DriveNodeJob,
  facts: NodeFacts,
  action: Extract<NodeAction, { do: 'wait' }>,
): Promise<boolean> {
  if (!hasUnfinishedWork(facts)) return true;
  const isIdle =
    action.phase === 'Waiting' ||
    (isSuperseded(job, facts) && (action.phase === 'Reloading' || (await job.hasReadyPeer())));
  return isIdle && (await canHandOver(job, facts));
}

/**
 * Whether the node's work is based on an outdated source or spec, so the next pass should replace it. A rollback is
 * never replaced, because it has to report the failure that caused it.
 */
function isSuperseded({ isOutdated }: DriveNodeJob, { journal, manifest }: NodeFacts): boolean {
  return journal?.phase === 'forward' && manifest.where === 'in-place' && isOutdated();
}

/** Whether the next pass can take over. That pass needs the cluster's API, which may be down until this node is done. */
async function canHandOver(job: DriveNodeJob, facts: NodeFacts | undefined): Promise<boolean> {
  return facts === undefined || !hasUnfinishedWork(facts) || (await job.isClusterReachable());
}

async function applyChange(job: DriveNodeJob, action: MutatingAction): Promise<void> {
  const startMs = performance.now();
  await performAction(job, action);
  await job.onStep(action.do, performance.now() - startMs);
}

function describeAction(action: NodeAction, journal: NodeJournal | undefined): string {
  if (action.do === 'fail') return `${action.step}: ${action.reason}`;
  if (action.do === 'finish') return action.failure ? `${action.failure.step}: ${action.failure.output}` : '';
  if (action.do === 'wait' && action.phase === 'Waiting') return action.reason;
  const { failure } = (action.do === 'roll-back' ? action.journal : journal) ?? {};
  if (failure !== undefined) return describeRollingBack(failure);
  return action.do === 'wait' ? action.reason : '';
}

/** The actions that modify the node. */
type MutatingAction = Exclude<NodeAction, { do: 'nothing' | 'wait' | 'fail' }>;

type Payload = { bundle: string; key: string | undefined };

/** Added to the node's deadline for restoring its manifest, so that our own timeouts always expire first. */
const RESTORE_SLACK_MS = 60_000;

/** How long a manifest may stay parked before the node restores it on its own. */
export function computeManifestRestoreTimeoutMs({ restart }: Pick<OidcSpec, 'restart'>): number {
  return (restart.minimumWaitSeconds + restart.stopTimeoutSeconds) * 1000 + RESTORE_SLACK_MS;
}

/** @throws ColonnadeError from the session's `run`. The next inspection shows how far the step got. */
async function performAction(job: DriveNodeJob, action: MutatingAction): Promise<void> {
  const { session, access, payload, oidc } = job;
  const deadline = String(computeManifestRestoreTimeoutMs(oidc));
  switch (action.do) {
    case 'begin':
      return session.run(access, {
        verb: 'begin',
        args: [sha256Hex(payload.bundle)],
        input: `${formatJournalLine(action.journal)}${payload.bundle}`,
      });
    case 'write':
      return session.run(access, { verb: action.which === 'target' ? 'write' : 'write-previous' });
    case 'write-key':
      return session.run(access, { verb: 'write-key', input: payload.key ?? '' });
    case 'arm':
      return session.run(access, { verb: 'arm', args: [deadline, String(job.plan.readyTimeoutMs)] });
    case 'park':
      return session.run(access, {
        verb: 'park',
        args: [deadline],
        input: formatJournalLine(action.journal),
      });
    case 'roll-back':
      return session.run(access, { verb: 'roll-back', input: formatJournalLine(action.journal) });
    case 'resume':
      return session.run(access, { verb: 'note', input: formatJournalLine(action.journal) });
    case 'annotate': {
      const journal = { ...action.journal, annotated: await annotateManifest(job) };
      return session.run(access, { verb: 'note', input: formatJournalLine(journal) });
    }
    default:
      return session.run(access, { verb: action.do });
  }
}

const ROLLED_BACK_AT_ANNOTATION = 'tls.dropapp.ru/rolled-back-at';

/** @returns false if the manifest cannot be annotated, which only makes the rollback slower */
async function annotateManifest({ session, access, onStepFailed }: DriveNodeJob): Promise<boolean> {
  try {
    const before = await session.readManifest(access);
    const after = setManifestAnnotation(before, ROLLED_BACK_AT_ANNOTATION, new Date().toISOString());
    if (after === undefined)
      throw new ColonnadeError('unprocessable', `no annotation can be added to ${access.paths.manifest}`);
    await session.run(access, {
      verb: 'annotate',
      args: [sha256Hex(before), sha256Hex(after)],
      input: after,
    });
    return true;
  } catch (cause) {
    const error = toColonnadeError(cause);
    if (error.retryable) throw error;
    await onStepFailed('annotate', error);
    return false;
  }
}

function formatJournalLine(journal: NodeJournal): string {
  return `${JSON.stringify(journal)}\n`;
}

/** Returns the status phase of a node that is about to perform this action. */
function toNodePhase(action: NodeAction, journal: NodeJournal | undefined): NodePhase {
  if (action.do === 'nothing') return 'Done';
  if (action.do === 'fail') return action.isRolledBack ? 'RolledBack' : 'Failed';
  if (action.do === 'finish') return journal?.phase === 'back' ? 'RolledBack' : 'Done';
  if (action.do === 'roll-back' || journal?.phase === 'back') return 'RollingBack';
  if (action.do === 'wait') return action.phase;
  if (action.do === 'park') return 'Stopping';
  return action.do === 'unpark' || action.do === 'discard-parked' ? 'Starting' : 'Writing';
}
