import { type ColonnadeError, toColonnadeError } from '@colonnade/contracts';
import type { KubeClient } from '../kube/client.ts';
import type { Recorder } from '../record/recorder.ts';
import { isUnfinished } from '../rules/node-machine.ts';
import { describeRivals } from '../rules/node-messages.ts';
import { gateFor, pickNode } from '../rules/rollout.ts';
import type { Allowed } from '../spec.ts';
import type { Telemetry } from '../telemetry.ts';
import { type DriveJob, type DriveResult, driveNode } from './drive-node.ts';
import { inspectNodes, type NodeInspection } from './look.ts';
import { findObstacle, withObstacle } from './obstacles.ts';
import { doneResult, type NodeRoller, type RollJob, type RollResult, stopSignature } from './plan-node.ts';
import { isDone, planNodes } from './preview.ts';
import { createNodeSession, type NodeSession } from './session.ts';
import { createSettledGuard, type SettledGuard } from './settled.ts';
import { createNodeStatusRows, isBegun, type NodeStatusRows } from './status-rows.ts';

type RollerDeps = {
  client: KubeClient;
  allowed: Allowed;
  telemetry: Telemetry;
  recorder: Recorder;
  isLeader: () => boolean;
  namespace: string;
  pollMs: number;
  resyncMs: number;
};

/** The state kept for one IngressTLS between passes. */
type Memory = {
  sessions: Map<string, NodeSession>;
  /** When each node was first seen down. `findObstacle` maintains it. */
  downSince: Map<string, number>;
  unlessSettled: SettledGuard;
};

export function createNodeRoller(deps: RollerDeps): NodeRoller {
  const memories = new Map<string, Memory>();
  const close = async (memory: Memory) => {
    for (const session of memory.sessions.values()) await session[Symbol.asyncDispose]();
  };
  return {
    async roll(job) {
      const { uid } = job.ingress.metadata;
      const memory = memories.get(uid) ?? {
        sessions: new Map(),
        downSince: new Map(),
        unlessSettled: createSettledGuard(deps.resyncMs),
      };
      memories.set(uid, memory);
      return await memory.unlessSettled(job, () => rollOnce(deps, job, memory));
    },
    plan: (job) => planNodes(deps, job),
    forget(uid) {
      const memory = memories.get(uid);
      memories.delete(uid);
      if (memory !== undefined) void close(memory);
    },
    async [Symbol.asyncDispose]() {
      for (const memory of memories.values()) await close(memory);
    },
  };
}

async function rollOnce(deps: RollerDeps, job: RollJob, memory: Memory): Promise<RollResult> {
  let looks: readonly NodeInspection[];
  try {
    looks = await inspectNodes(deps, job, (node) => sessionFor(memory, node));
  } catch (thrown) {
    // Poll, because the SSH Secrets and the Nodes are not watched.
    return { ...refusal(toColonnadeError(thrown), job), againMs: 5 * deps.pollMs };
  }
  const book = createNodeStatusRows(job.status.nodes ?? [], looks);
  const obstacle = findObstacle(looks, memory.downSince, job.oidc.restart.readyTimeoutSeconds * 1000);
  const onProgress = (result: RollResult) => job.onProgress(withObstacle(result, obstacle));
  return withObstacle(await workOnOne(deps, { ...job, onProgress, looks, book }), obstacle);
}

/** Returns the node's session, creating a new one if its address has changed. */
function sessionFor({ sessions }: Memory, node: { name: string; address: string }): NodeSession {
  const key = `${node.name} ${node.address}`;
  const session = sessions.get(key) ?? createNodeSession(node);
  sessions.set(key, session);
  return session;
}

function refusal(error: ColonnadeError, { status }: RollJob): RollResult {
  if (error.retryable || error.code === 'unauthorized') throw error;
  const reason = error.code === 'forbidden' ? 'NotAllowed' : 'NodesNotReachable';
  const { nodes = [] } = status;
  return { state: 'stopped', reason, message: error.message, nodes, unfinished: nodes.some(isBegun) };
}

type Work = RollJob & { looks: readonly NodeInspection[]; book: NodeStatusRows };

async function workOnOne(deps: RollerDeps, work: Work): Promise<RollResult> {
  const { looks, book, status, source } = work;
  // A node that needs no change only gets a warning about other manifests, so that they cannot block a renewal.
  for (const look of looks)
    if (source !== undefined && look.facts !== undefined && isDone(look))
      book.note(look.node.name, 'Done', describeRivals(look.facts) ?? '', look.facts);
  const views = looks.map((look) => ({
    name: look.node.name,
    ready: look.ready,
    unreachable: look.facts === undefined,
    unfinished: look.facts !== undefined && isUnfinished(look.facts),
    done: isDone(look),
  }));
  const sign = stopSignature(work);
  const stopped = status.stopped?.for === sign ? status.stopped : undefined;
  const picked = stopped === undefined || views.some((v) => v.unfinished) ? pickNode(views) : undefined;
  const look = looks.find((l) => l.node.name === picked?.name);
  const unreachable = looks.filter((l) => l.facts === undefined);
  if (look?.facts === undefined) {
    if (stopped !== undefined) return stoppedResult(stopped, book, false);
    if (unreachable.length === 0) return doneResult(book.rows());
    return waiting(deps, book, `${unreachable[0]?.node.name}: ${unreachable[0]?.fault ?? ''}`, false);
  }
  // A rollback that was reported as failed stays that way in the status until it has a new result.
  const held = look.facts.journal?.phase === 'back' ? stopped : undefined;
  const result = await driveNode(driveJob(deps, work, look, held !== undefined));
  const recheck = { againMs: RECHECK_POLLS * deps.pollMs };
  if (result.end === 'waiting' && held !== undefined)
    return { ...stoppedResult(held, book, true), ...recheck };
  if (result.end !== 'stopped')
    return waiting(deps, book, messageOf(look, result), result.end === 'waiting' && isUnfinished(look.facts));
  const { step, output, unfinished } = result;
  const stop = { node: look.node.name, step, output };
  // Log it first, because the status cannot be written while the only API server is down.
  if (output !== stopped?.output)
    deps.telemetry.rolloutStopped({ ingresstls: work.ingress.metadata.name, ...stop });
  const mayRecover = unfinished && book.rows().some(({ phase }) => phase === 'Failed');
  return { ...stoppedResult({ ...stop, for: sign }, book, unfinished), ...(mayRecover ? recheck : {}) };
}

/** An API server that failed with the old CA may still recover, so look again after this many polling intervals. */
const RECHECK_POLLS = 30;

function messageOf({ node, obstacle }: NodeInspection, result: DriveResult): string {
  return result.end === 'waiting' ? `${node.name}: ${obstacle?.message ?? result.message}` : '';
}

function waiting(
  { pollMs }: RollerDeps,
  book: NodeStatusRows,
  message: string,
  unfinished: boolean,
): RollResult {
  return {
    state: 'working',
    reason: 'RollingOut',
    message,
    nodes: book.rows(),
    unfinished: unfinished || hasUnreachableWork(book),
    againMs: message === '' ? 100 : Math.max(pollMs, 1000),
  };
}

function stoppedResult(
  stopped: NonNullable<RollResult['stopped']>,
  book: NodeStatusRows,
  unfinished: boolean,
): RollResult {
  const message = `${stopped.node}: ${stopped.step}: ${stopped.output}`;
  return {
    state: 'stopped',
    reason: 'RolloutStopped',
    message,
    nodes: book.rows(),
    stopped,
    unfinished: unfinished || hasUnreachableWork(book),
  };
}

/** Whether a node with work in progress has become unreachable. */
function hasUnreachableWork(book: NodeStatusRows): boolean {
  return book.rows().some((row) => row.phase === 'Unreachable' && isBegun(row));
}

function driveJob(deps: RollerDeps, work: Work, look: NodeInspection, isQuiet: boolean): DriveJob {
  const { looks, book, oidc, ingress } = work;
  const { access } = look;
  const { name } = look.node;
  const plan = look.plan as NonNullable<NodeInspection['plan']>;
  const told = (failure?: string) => (act: string) =>
    deps.recorder.nodeChanged(ingress, { node: name, act, ...(failure === undefined ? {} : { failure }) });
  let isLogged = look.facts?.journal?.phase === 'back';
  return {
    session: look.session,
    access,
    oidc,
    plan,
    pollMs: deps.pollMs,
    stop: work.stop,
    payload: { bundle: plan.bundle, key: work.source?.caKey },
    mayBegin: () => deps.isLeader() && !work.finishOnly,
    isOutdated: work.isOutdated,
    async gate() {
      const others = looks.filter((l) => l !== look);
      const views = await Promise.all(
        others.map(async (l) => ({ name: l.node.name, ready: await l.session.ready(access) })),
      );
      return {
        gate: gateFor(name, views, oidc.restart.allowDowntime),
        gateReload: gateFor(name, views, true),
      };
    },
    async onPhase(phase, said, facts) {
      const message = look.obstacle?.message ?? said;
      // Don't report a failure as progress. It is reported at the end of the pass, and `stopped` must not be cleared
      // before then.
      if (!book.note(name, phase, message, facts) || isQuiet || phase === 'Failed' || phase === 'RolledBack')
        return;
      if (phase === 'RollingBack' && !isLogged) deps.telemetry.rollingBack({ node: name, reason: said });
      isLogged ||= phase === 'RollingBack';
      await work.onProgress(waiting(deps, book, message === '' ? name : `${name}: ${message}`, true));
    },
    async onStep(step, ms) {
      deps.telemetry.nodeStep({ node: name, step, ms: Math.round(ms) });
      await told()(step);
    },
    async onStepFailed(step, error) {
      deps.telemetry.nodeStepFailed({ node: name, step, error });
      if (step !== 'nothing') await told(error.message)(step);
    },
  };
}
