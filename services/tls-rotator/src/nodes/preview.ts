import type { KubeClient } from '../kube/client.ts';
import { isUnfinished, nextAction } from '../rules/node-machine.ts';
import { gateFor } from '../rules/rollout.ts';
import type { Allowed, OidcSpec } from '../spec.ts';
import { inspectNodes, type NodeInspection } from './look.ts';
import { type NodeRoller, type NodeStep, type PlanJob, stopSignature } from './plan-node.ts';
import { createNodeSession } from './session.ts';

/** Whether a node has the desired files and its API server is running with them. */
export function isDone({ facts, plan, ready, loaded }: NodeInspection): boolean {
  if (facts === undefined || plan === undefined) return false;
  const gate = 'asked later';
  return nextAction(facts, plan, { ready, loaded, gate, gateReload: gate }).do === 'nothing';
}

export async function planNodes(
  deps: { client: KubeClient; allowed: Allowed; namespace: string },
  job: PlanJob,
): ReturnType<NodeRoller['plan']> {
  await using sessions = new AsyncDisposableStack();
  const looks = await inspectNodes(deps, job, (node) => sessions.use(createNodeSession(node)));
  const steps = looks.map((look) => stepOf(look, looks, job.oidc));
  const { stopped } = job.status;
  return {
    // Use the same order as `pickNode`: work in progress first, and unreachable nodes last.
    steps: steps.toSorted((a, b) => rankOf(a) - rankOf(b)),
    stopped: stopped?.for === stopSignature(job) ? stopped : undefined,
  };
}

const RANKS: Readonly<Partial<Record<NodeStep['does'], number>>> = { finish: 0, unreachable: 2, done: 3 };

function rankOf({ does }: NodeStep): number {
  return RANKS[does] ?? 1;
}

function stepOf(look: NodeInspection, looks: readonly NodeInspection[], oidc: OidcSpec): NodeStep {
  const { node, facts, plan, ready, probeError, loaded, fault } = look;
  const step = (does: NodeStep['does'], why: string): NodeStep => ({ name: node.name, does, why });
  if (facts === undefined || plan === undefined) return step('unreachable', fault ?? '');
  if (isDone(look)) return step('done', '');
  if (look.obstacle !== undefined) return step('wait', look.obstacle.message);
  if (isUnfinished(facts)) return step('finish', 'work on this node is unfinished');
  const views = looks.map((l) => ({ name: l.node.name, ready: l.ready }));
  const action = nextAction(facts, plan, {
    ready,
    probeError,
    loaded,
    gate: gateFor(node.name, views, oidc.restart.allowDowntime),
    gateReload: gateFor(node.name, views, true),
  });
  if (action.do === 'wait') return step('wait', action.reason);
  if (action.do === 'fail') return step('stop', `${action.step}: ${action.reason}`);
  if (action.do === 'write-key') return step('write-key', 'its key file differs from the source');
  if (action.do !== 'begin') return step('finish', 'its manifest is not in the expected place');
  const { apply = 'restart' } = action.journal;
  if (facts.ca?.hash !== plan.target) return step(apply, `${plan.file ?? 'its file'} needs to be written`);
  return step(apply, 'its API server is running with an older file');
}
