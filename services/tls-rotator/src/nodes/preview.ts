import type { KubeClient } from '../kube/client.ts';
import { chooseNextAction, hasUnfinishedWork } from '../rules/node-state-machine.ts';
import { findRestartBlocker } from '../rules/rollout.ts';
import type { Allowlist, OidcSpec } from '../spec.ts';
import { inspectNodes, type NodeInspection } from './inspect-nodes.ts';
import {
  computeStoppedRolloutKey,
  type NodeRoller,
  type NodeStep,
  type RolloutPlanJob,
} from './plan-node.ts';
import { createNodeSession } from './session.ts';

/** Whether a node has the desired files and its API server is running with them. */
export function isNodeDone({ facts, plan, ready, loaded }: NodeInspection): boolean {
  if (facts === undefined || plan === undefined) return false;
  const gate = 'asked later';
  return chooseNextAction(facts, plan, { ready, loaded, gate, gateReload: gate }).do === 'nothing';
}

export async function previewRollout(
  deps: { client: KubeClient; allowed: Allowlist; namespace: string },
  job: RolloutPlanJob,
): ReturnType<NodeRoller['plan']> {
  await using sessions = new AsyncDisposableStack();
  const inspections = await inspectNodes(deps, job, (node) => sessions.use(createNodeSession(node)));
  const steps = inspections.map((inspection) => previewStep(inspection, inspections, job.oidc));
  const { stopped } = job.status;
  return {
    // Use the same order as `pickNextNode`: work in progress first, and unreachable nodes last.
    steps: steps.toSorted((a, b) => getStepRank(a) - getStepRank(b)),
    stopped: stopped?.for === computeStoppedRolloutKey(job) ? stopped : undefined,
  };
}

const RANKS: Readonly<Partial<Record<NodeStep['does'], number>>> = { finish: 0, unreachable: 2, done: 3 };

function getStepRank({ does }: NodeStep): number {
  return RANKS[does] ?? 1;
}

function previewStep(
  inspection: NodeInspection,
  inspections: readonly NodeInspection[],
  oidc: OidcSpec,
): NodeStep {
  const { node, facts, plan, ready, probeError, loaded, failure } = inspection;
  const buildStep = (does: NodeStep['does'], reason: string): NodeStep => ({
    name: node.name,
    does,
    why: reason,
  });
  if (facts === undefined || plan === undefined) return buildStep('unreachable', failure ?? '');
  if (isNodeDone(inspection)) return buildStep('done', '');
  if (inspection.obstacle !== undefined) return buildStep('wait', inspection.obstacle.message);
  if (hasUnfinishedWork(facts)) return buildStep('finish', 'work on this node is unfinished');
  const views = inspections.map((other) => ({ name: other.node.name, ready: other.ready }));
  const action = chooseNextAction(facts, plan, {
    ready,
    probeError,
    loaded,
    gate: findRestartBlocker(node.name, views, oidc.restart.allowDowntime),
    gateReload: findRestartBlocker(node.name, views, true),
  });
  if (action.do === 'wait') return buildStep('wait', action.reason);
  if (action.do === 'fail') return buildStep('stop', `${action.step}: ${action.reason}`);
  if (action.do === 'write-key') return buildStep('write-key', 'its key file differs from the source');
  if (action.do !== 'begin') return buildStep('finish', 'its manifest is not in the expected place');
  const { apply = 'restart' } = action.journal;
  if (facts.ca?.hash !== plan.target)
    return buildStep(apply, `${plan.file ?? 'its file'} needs to be written`);
  return buildStep(apply, 'its API server is running with an older file');
}
