import { hashOnNode, type NodeFacts } from '../rules/node-facts.ts';
import { isUnfinished } from '../rules/node-machine.ts';
import { type NodePhase, type NodeStatus, nowInSeconds } from '../status.ts';
import type { NodeInspection } from './look.ts';
import { isDone } from './preview.ts';

/** Tracks the rows of `status.nodes` during a pass. */
export type NodeStatusRows = {
  rows(): readonly NodeStatus[];
  /** @returns whether the row's phase or message changed */
  note(name: string, phase: NodePhase, message: string, facts: NodeFacts): boolean;
};

/**
 * Whether work on a node started but was never seen to finish. Such a node must not be forgotten, even if it is
 * `Unreachable`.
 */
export function isBegun({ startedAt, finishedAt }: NodeStatus): boolean {
  return startedAt !== undefined && (finishedAt === undefined || finishedAt < startedAt);
}

/** @param before the rows from the previous pass */
export function createNodeStatusRows(
  before: readonly NodeStatus[],
  looks: readonly NodeInspection[],
): NodeStatusRows {
  const rows = new Map(looks.map((look) => [look.node.name, firstRow(before, look)]));
  return {
    rows: () => [...rows.values()],
    note(name, phase, message, facts) {
      const old = rows.get(name);
      if (old === undefined) return false;
      const row: NodeStatus = { ...old, phase, message, caHash: hashOnNode(facts) };
      if (message === '') delete row.message;
      if (phase === 'Writing' && old.phase !== 'Writing') {
        row.startedAt = nowInSeconds();
        // An earlier `finishedAt` in the same second would hide this work from `isBegun`.
        delete row.finishedAt;
      }
      if ((phase === 'Done' || phase === 'RolledBack') && old.phase !== phase)
        row.finishedAt = nowInSeconds();
      rows.set(name, row);
      return old.phase !== phase || (old.message ?? '') !== message;
    },
  };
}

function firstRow(before: readonly NodeStatus[], look: NodeInspection): NodeStatus {
  const { node, facts, fault, fingerprint } = look;
  const old: NodeStatus = before.find((row) => row.name === node.name && row.address === node.address) ?? {
    ...node,
    phase: 'Pending',
  };
  const { message, fingerprint: _fingerprint, ...kept } = old;
  if (facts === undefined) return { ...kept, phase: 'Unreachable', message: fault ?? '' };
  // A node that finished an earlier rollout is not done while it waits for its turn in this one.
  const isOutdated = kept.phase === 'Unreachable' || (kept.phase === 'Done' && !isDone(look));
  const phase = isOutdated ? 'Pending' : kept.phase;
  const row = {
    ...kept,
    ...node,
    phase,
    caHash: hashOnNode(facts),
    ...(message !== undefined && (phase === 'RolledBack' || phase === 'Failed') ? { message } : {}),
    ...(fingerprint === undefined ? {} : { fingerprint }),
  };
  // A previous rotator finished this work but exited before it could update the status.
  return isBegun(row) && !isUnfinished(facts)
    ? { ...row, phase: 'Pending', finishedAt: nowInSeconds() }
    : row;
}
