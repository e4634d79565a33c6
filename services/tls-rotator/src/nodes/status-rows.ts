import { getNodeCaHash, type NodeFacts } from '../rules/node-facts.ts';
import { hasUnfinishedWork } from '../rules/node-state-machine.ts';
import { getKubeTimestamp, type NodePhase, type NodeStatus } from '../status.ts';
import type { NodeInspection } from './inspect-nodes.ts';
import { isNodeDone } from './preview.ts';

/** Tracks the rows of `status.nodes` during a pass. */
export type NodeStatusTracker = {
  rows(): readonly NodeStatus[];
  /** @returns whether the row's phase or message changed */
  update(name: string, phase: NodePhase, message: string, facts: NodeFacts): boolean;
};

/**
 * Whether work on a node started but was never seen to finish. Such a node must not be forgotten, even if it is
 * `Unreachable`.
 */
export function isNodeInProgress({ startedAt, finishedAt }: NodeStatus): boolean {
  return startedAt !== undefined && (finishedAt === undefined || finishedAt < startedAt);
}

/** @param previousRows the rows from the previous pass */
export function createNodeStatusTracker(
  previousRows: readonly NodeStatus[],
  inspections: readonly NodeInspection[],
): NodeStatusTracker {
  const rows = new Map(
    inspections.map((inspection) => [inspection.node.name, buildInitialRow(previousRows, inspection)]),
  );
  return {
    rows: () => [...rows.values()],
    update(name, phase, message, facts) {
      const previousRow = rows.get(name);
      if (previousRow === undefined) return false;
      const row: NodeStatus = { ...previousRow, phase, message, caHash: getNodeCaHash(facts) };
      if (message === '') delete row.message;
      if (phase === 'Writing' && previousRow.phase !== 'Writing') {
        row.startedAt = getKubeTimestamp();
        // An earlier `finishedAt` in the same second would hide this work from `isNodeInProgress`.
        delete row.finishedAt;
      }
      if ((phase === 'Done' || phase === 'RolledBack') && previousRow.phase !== phase)
        row.finishedAt = getKubeTimestamp();
      rows.set(name, row);
      return previousRow.phase !== phase || (previousRow.message ?? '') !== message;
    },
  };
}

function buildInitialRow(previousRows: readonly NodeStatus[], inspection: NodeInspection): NodeStatus {
  const { node, facts, failure, fingerprint } = inspection;
  const previousRow: NodeStatus = previousRows.find(
    (row) => row.name === node.name && row.address === node.address,
  ) ?? {
    ...node,
    phase: 'Pending',
  };
  const { message, fingerprint: _fingerprint, ...carriedFields } = previousRow;
  if (facts === undefined) return { ...carriedFields, phase: 'Unreachable', message: failure ?? '' };
  // A node that finished an earlier rollout is not done while it waits for its turn in this one.
  const isOutdated =
    carriedFields.phase === 'Unreachable' || (carriedFields.phase === 'Done' && !isNodeDone(inspection));
  const phase = isOutdated ? 'Pending' : carriedFields.phase;
  const row = {
    ...carriedFields,
    ...node,
    phase,
    caHash: getNodeCaHash(facts),
    ...(message !== undefined && (phase === 'RolledBack' || phase === 'Failed') ? { message } : {}),
    ...(fingerprint === undefined ? {} : { fingerprint }),
  };
  // A previous rotator finished this work but exited before it could update the status.
  return isNodeInProgress(row) && !hasUnfinishedWork(facts)
    ? { ...row, phase: 'Pending', finishedAt: getKubeTimestamp() }
    : row;
}
