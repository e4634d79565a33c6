import { type ColonnadeError, toColonnadeError } from '@colonnade/contracts';
import { isApiServing, type KubeClient } from '../kube/client.ts';
import type { ActivityRecorder } from '../record/recorder.ts';
import { describeDuplicateManifests } from '../rules/node-messages.ts';
import { hasUnfinishedWork } from '../rules/node-state-machine.ts';
import { findRestartBlocker, pickNextNode } from '../rules/rollout.ts';
import type { Allowlist } from '../spec.ts';
import type { Telemetry } from '../telemetry.ts';
import { type DriveNodeJob, driveNode } from './drive-node.ts';
import { inspectNodes, type NodeInspection } from './inspect-nodes.ts';
import { findRolloutObstacle, withDowntimeObstacle, withRolloutObstacle } from './obstacles.ts';
import {
  buildDoneResult,
  computeStoppedRolloutKey,
  type NodeRoller,
  type RolloutJob,
  type RolloutResult,
} from './plan-node.ts';
import { isNodeDone, previewRollout } from './preview.ts';
import { createNodeSession, type NodeSession } from './session.ts';
import { createSettledRolloutSkipper, type SettledRolloutSkipper } from './settled.ts';
import { createNodeStatusTracker, isNodeInProgress, type NodeStatusTracker } from './status-rows.ts';

type RollerDeps = {
  client: KubeClient;
  allowed: Allowlist;
  telemetry: Telemetry;
  recorder: ActivityRecorder;
  isLeader: () => boolean;
  namespace: string;
  pollMs: number;
  resyncMs: number;
};

/** The state kept for one IngressTLS between passes. */
type RolloutState = {
  sessions: Map<string, NodeSession>;
  /** When each node was first seen down. `findRolloutObstacle` maintains it. */
  downSince: Map<string, number>;
  rollUnlessSettled: SettledRolloutSkipper;
};

export function createNodeRoller(deps: RollerDeps): NodeRoller {
  const states = new Map<string, RolloutState>();
  const close = async (state: RolloutState) => {
    for (const session of state.sessions.values()) await session[Symbol.asyncDispose]();
  };
  return {
    async roll(job) {
      const { uid } = job.ingress.metadata;
      const state = states.get(uid) ?? {
        sessions: new Map(),
        downSince: new Map(),
        rollUnlessSettled: createSettledRolloutSkipper(deps.resyncMs),
      };
      states.set(uid, state);
      return await state.rollUnlessSettled(job, () => rollOnce(deps, job, state));
    },
    plan: (job) => previewRollout(deps, job),
    forget(uid) {
      const state = states.get(uid);
      states.delete(uid);
      if (state !== undefined) void close(state);
    },
    async [Symbol.asyncDispose]() {
      for (const state of states.values()) await close(state);
    },
  };
}

async function rollOnce(deps: RollerDeps, job: RolloutJob, state: RolloutState): Promise<RolloutResult> {
  let inspections: readonly NodeInspection[];
  try {
    inspections = await inspectNodes(deps, job, (node) => getOrCreateSession(state, node));
  } catch (error) {
    // Poll, because the SSH Secrets and the Nodes are not watched.
    return { ...toRefusedResult(toColonnadeError(error), job), requeueMs: 5 * deps.pollMs };
  }
  const statusRows = createNodeStatusTracker(job.status.nodes ?? [], inspections);
  const obstacle = findRolloutObstacle(
    inspections,
    state.downSince,
    job.oidc.restart.readyTimeoutSeconds * 1000,
  );
  const onProgress = (result: RolloutResult) => job.onProgress(withRolloutObstacle(result, obstacle));
  return withRolloutObstacle(
    await rollNextNode(deps, { ...job, onProgress, inspections, statusRows }),
    obstacle,
  );
}

/** Returns the node's session, creating a new one if its address has changed. */
function getOrCreateSession(
  { sessions }: RolloutState,
  node: { name: string; address: string },
): NodeSession {
  const key = `${node.name} ${node.address}`;
  const session = sessions.get(key) ?? createNodeSession(node);
  sessions.set(key, session);
  return session;
}

function toRefusedResult(error: ColonnadeError, { status }: RolloutJob): RolloutResult {
  if (error.retryable || error.code === 'unauthorized') throw error;
  const reason = error.code === 'forbidden' ? 'NotAllowed' : 'NodesNotReachable';
  const { nodes = [] } = status;
  return {
    state: 'stopped',
    reason,
    message: error.message,
    nodes,
    unfinished: nodes.some(isNodeInProgress),
  };
}

type RolloutContext = RolloutJob & { inspections: readonly NodeInspection[]; statusRows: NodeStatusTracker };

async function rollNextNode(deps: RollerDeps, context: RolloutContext): Promise<RolloutResult> {
  const { inspections, statusRows, status, source } = context;
  // A node that needs no change only gets a warning about other manifests, so that they cannot block a renewal.
  for (const inspection of inspections)
    if (source !== undefined && inspection.facts !== undefined && isNodeDone(inspection))
      statusRows.update(
        inspection.node.name,
        'Done',
        describeDuplicateManifests(inspection.facts) ?? '',
        inspection.facts,
      );
  const views = inspections.map((inspection) => ({
    name: inspection.node.name,
    ready: inspection.ready,
    unreachable: inspection.facts === undefined,
    unfinished: inspection.facts !== undefined && hasUnfinishedWork(inspection.facts),
    done: isNodeDone(inspection),
  }));
  const signature = computeStoppedRolloutKey(context);
  const stopped = status.stopped?.for === signature ? status.stopped : undefined;
  const nextNode =
    stopped === undefined || views.some((view) => view.unfinished) ? pickNextNode(views) : undefined;
  const inspection = inspections.find((candidate) => candidate.node.name === nextNode?.name);
  const unreachable = inspections.filter((candidate) => candidate.facts === undefined);
  if (inspection?.facts === undefined) {
    if (stopped !== undefined) return buildStoppedResult(stopped, statusRows, false);
    if (unreachable.length === 0) return buildDoneResult(statusRows.rows());
    return buildWaitingResult(
      deps,
      statusRows,
      `${unreachable[0]?.node.name}: ${unreachable[0]?.failure ?? ''}`,
      false,
    );
  }
  // A rollback that was reported as failed stays that way in the status until it has a new result.
  const reportedStop = inspection.facts.journal?.phase === 'back' ? stopped : undefined;
  const result = await driveNode(createDriveJob(deps, context, inspection, reportedStop !== undefined));
  const recheck = { requeueMs: RECHECK_POLLS * deps.pollMs };
  if (result.end === 'waiting' && reportedStop !== undefined)
    return { ...buildStoppedResult(reportedStop, statusRows, true), ...recheck };
  if (result.end === 'done') return buildWaitingResult(deps, statusRows, '', false);
  if (result.end === 'waiting') {
    const message = `${inspection.node.name}: ${inspection.obstacle?.message ?? result.message}`;
    const waiting = buildWaitingResult(deps, statusRows, message, hasUnfinishedWork(inspection.facts));
    return withDowntimeObstacle(waiting, inspections.length, result.isGated);
  }
  const { step, output, unfinished } = result;
  const stop = { node: inspection.node.name, step, output };
  // Log it first, because the status cannot be written while the only API server is down.
  if (output !== stopped?.output)
    deps.telemetry.rolloutStopped({ ingresstls: context.ingress.metadata.name, ...stop });
  const canRecover = unfinished && statusRows.rows().some(({ phase }) => phase === 'Failed');
  return {
    ...buildStoppedResult({ ...stop, for: signature }, statusRows, unfinished),
    ...(canRecover ? recheck : {}),
  };
}

/** An API server that failed with the old CA may still recover, so look again after this many polling intervals. */
const RECHECK_POLLS = 30;

function buildWaitingResult(
  { pollMs }: RollerDeps,
  statusRows: NodeStatusTracker,
  message: string,
  unfinished: boolean,
): RolloutResult {
  return {
    state: 'working',
    reason: 'RollingOut',
    message,
    nodes: statusRows.rows(),
    unfinished: unfinished || hasUnreachableWork(statusRows),
    requeueMs: message === '' ? 100 : Math.max(pollMs, 1000),
  };
}

function buildStoppedResult(
  stopped: NonNullable<RolloutResult['stopped']>,
  statusRows: NodeStatusTracker,
  unfinished: boolean,
): RolloutResult {
  const message = `${stopped.node}: ${stopped.step}: ${stopped.output}`;
  return {
    state: 'stopped',
    reason: 'RolloutStopped',
    message,
    nodes: statusRows.rows(),
    stopped,
    unfinished: unfinished || hasUnreachableWork(statusRows),
  };
}

/** Whether a node with work in progress has become unreachable. */
function hasUnreachableWork(statusRows: NodeStatusTracker): boolean {
  return statusRows.rows().some((row) => row.phase === 'Unreachable' && isNodeInProgress(row));
}

function createDriveJob(
  deps: RollerDeps,
  context: RolloutContext,
  inspection: NodeInspection,
  isQuiet: boolean,
): DriveNodeJob {
  const { inspections, statusRows, oidc, ingress } = context;
  const { access } = inspection;
  const { name } = inspection.node;
  const plan = inspection.plan as NonNullable<NodeInspection['plan']>;
  const createStepRecorder = (failure?: string) => (act: string) =>
    deps.recorder.nodeChanged(ingress, { node: name, act, ...(failure === undefined ? {} : { failure }) });
  const peers = inspections.filter((candidate) => candidate !== inspection);
  const inspectPeers = () =>
    Promise.all(
      peers.map(async (peer) => ({ name: peer.node.name, ready: await peer.session.isReady(access) })),
    );
  let isLogged = inspection.facts?.journal?.phase === 'back';
  return {
    session: inspection.session,
    access,
    oidc,
    plan,
    pollMs: deps.pollMs,
    stop: context.stop,
    payload: { bundle: plan.bundle, key: context.source?.caKey },
    canBegin: () => deps.isLeader() && !context.finishOnly,
    isLeader: deps.isLeader,
    isOutdated: context.isOutdated,
    isClusterReachable: () => isApiServing(deps.client, context.stop),
    hasReadyPeer: async () => (await inspectPeers()).some(({ ready }) => ready),
    async checkGates() {
      const views = await inspectPeers();
      return {
        gate: findRestartBlocker(name, views, oidc.restart.allowDowntime),
        gateReload: findRestartBlocker(name, views, true),
      };
    },
    async onPhase(phase, phaseMessage, facts, isGated) {
      const message = inspection.obstacle?.message ?? phaseMessage;
      // Don't report a failure as progress. It is reported at the end of the pass, and `stopped` must not be cleared
      // before then.
      if (
        !statusRows.update(name, phase, message, facts) ||
        isQuiet ||
        phase === 'Failed' ||
        phase === 'RolledBack'
      )
        return;
      if (phase === 'RollingBack' && !isLogged)
        deps.telemetry.rollingBack({ node: name, reason: phaseMessage });
      isLogged ||= phase === 'RollingBack';
      const waiting = buildWaitingResult(
        deps,
        statusRows,
        message === '' ? name : `${name}: ${message}`,
        true,
      );
      await context.onProgress(withDowntimeObstacle(waiting, inspections.length, isGated));
    },
    async onStep(step, ms) {
      deps.telemetry.nodeStep({ node: name, step, ms: Math.round(ms) });
      await createStepRecorder()(step);
    },
    async onStepFailed(step, error) {
      deps.telemetry.nodeStepFailed({ node: name, step, error });
      if (step !== 'nothing') await createStepRecorder(error.message)(step);
    },
  };
}
