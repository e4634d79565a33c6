import { getMsSinceChange, type NodeFacts } from './node-facts.ts';

/** The starts of the API server that have been seen since the node was last changed. */
export type ApiServerStarts = { processes: ReadonlySet<string>; logs: ReadonlySet<string> };

export const NO_STARTS: ApiServerStarts = { processes: new Set(), logs: new Set() };

/** A loaded node may lose a start or two to a slow etcd, and the kubelet makes three within about half a minute. */
const CRASH_LOOP_STARTS = 3;

/**
 * Adds the starts that an inspection shows. Processes reveal them on any node, but a quick crash falls between two
 * inspections and leaves only its log. The kubelet soon deletes that, so no single inspection can count them all.
 */
export function addApiServerStarts(starts: ApiServerStarts, facts: NodeFacts): ApiServerStarts {
  const isRecent = ({ ageMs }: { ageMs: number }) => ageMs < getMsSinceChange(facts);
  const logs = facts.logs ?? [];
  return {
    processes: new Set([...starts.processes, ...facts.processes.filter(isRecent).map(({ id }) => id)]),
    logs: new Set([...starts.logs, ...logs.filter(isRecent).map(({ path }) => path)]),
  };
}

/** Only starts that have ended count, so an API server that is merely slow gets the whole timeout. */
export function isCrashLoop({ processes, logs }: ApiServerStarts, facts: NodeFacts): boolean {
  return facts.processes.length === 0 && Math.max(processes.size, logs.size) >= CRASH_LOOP_STARTS;
}
