import { findApiServerDownReason, hasUnfinishedWork } from '../rules/node-state-machine.ts';
import type { RotationRefusal } from '../spec.ts';
import type { NodeInspection } from './inspect-nodes.ts';
import type { RolloutResult } from './plan-node.ts';

/**
 * Finds the first node that needs an operator. A node that is merely down may be rebooting, so it gets `graceMs` to
 * recover.
 * @param downSince when each node was first seen down, on the monotonic clock. This function updates the map.
 */
export function findRolloutObstacle(
  inspections: readonly NodeInspection[],
  downSince: Map<string, number>,
  graceMs: number,
): RotationRefusal | undefined {
  const obstacles = inspections.flatMap((inspection) => {
    const { node, facts, plan, failure, obstacle } = inspection;
    const { name } = node;
    const downReason =
      failure ??
      findApiServerDownReason(
        facts ?? { processes: [] },
        inspection,
        plan && !plan.reload ? 'restart' : undefined,
      );
    const isOurRestart = facts !== undefined && hasUnfinishedWork(facts);
    const sinceMs = downSince.get(name) ?? performance.now();
    if (downReason === undefined || isOurRestart) downSince.delete(name);
    else downSince.set(name, sinceMs);
    if (obstacle !== undefined) return { ...obstacle, message: `${name}: ${obstacle.message}` };
    if (!downSince.has(name) || performance.now() - sinceMs < graceMs) return [];
    return { reason: 'NodeDown', message: `${name}: ${downReason}` };
  });
  return obstacles[0];
}

/** Marks a rollout that cannot make progress until an operator steps in. */
export function withRolloutObstacle(
  result: RolloutResult,
  obstacle: RotationRefusal | undefined,
): RolloutResult {
  return result.state === 'working' && obstacle !== undefined ? { ...result, obstacle } : result;
}

/** A cluster's only node has no others to wait for, so its gate stays closed until an operator allows downtime. */
export function withDowntimeObstacle(
  result: RolloutResult,
  nodeCount: number,
  isGated = false,
): RolloutResult {
  return isGated && nodeCount === 1
    ? { ...result, obstacle: { reason: 'DowntimeNotAllowed', message: result.message } }
    : result;
}
