import assert from 'node:assert/strict';

/** Identifies a value within a run. Every write uses a new ID, and `''` means that there is no value. */
export type ValueId = string;
export const ABSENT: ValueId = '';

/** One call on one register, as the client saw it. All times are microseconds on the same clock. */
export type RegisterOperation = {
  client: number;
  /** The register: a pillar's target and name, or a minion's membership. */
  key: string;
  /** A `cas` replaces `expect` with `value`. A create expects `ABSENT`, and a delete writes it. */
  kind: 'read' | 'cas' | 'set';
  expect: ValueId;
  value: ValueId;
  /** `unknown` means that there was no response, or that the response was inconclusive. */
  outcome: 'ok' | 'refused' | 'unknown';
  call: number;
  return: number;
  pid?: string;
  /** The estate's clock, as reported in the response. */
  tick?: number;
  /** The audit ID of the request that produced this outcome. */
  auditId?: string;
};

/** A merged pillar as a master received it. */
export type ObservedMerge = {
  client: number;
  minion: string;
  call: number;
  return: number;
  clock: number;
  /** The value of every register that the minion should see. */
  seen: ReadonlyMap<string, ValueId>;
};

/** An HTTP request whose response guarantees that these stages are in the audit log. */
export type AuditedRequest = { auditId: string; stages: readonly string[]; description: string };

export type InvariantViolation = {
  /** A fixed label for the promise that was broken. */
  kind: string;
  detail: string;
};

/** A stretch in which every attempt by one client failed, from the first call to the last. */
export type Outage = { client: string; from: number; to: number; isOver: boolean };

/** One answer from `GET /health`, without the problems that report drops. */
export type HealthSample = { call: number; return: number; problems: readonly string[] };

/** Everything that the clients saw during a run. */
export type RunHistory = {
  operations: RegisterOperation[];
  merges: ObservedMerge[];
  auditedRequests: AuditedRequest[];
  /** The number of error responses by code, from both the bridge and HTTP. */
  refusals: Map<string, number>;
  outages: Outage[];
  health: HealthSample[];
  violations: InvariantViolation[];
  /** The times at which NATS was stopped, in milliseconds since the epoch. */
  natsStoppedAtMs: number[];
  /** The secret stored under each pid, if a response revealed it. */
  secretsByPid: Map<string, ValueId>;
  /** The register of every pid that appeared in a response. */
  keysByPid: Map<string, string>;
};

export function createHistory(): RunHistory {
  return {
    operations: [],
    merges: [],
    auditedRequests: [],
    refusals: new Map(),
    outages: [],
    health: [],
    violations: [],
    natsStoppedAtMs: [],
    secretsByPid: new Map(),
    keysByPid: new Map(),
  };
}

/** Call times round down and return times round up, so that an interval never appears shorter than it was. */
export const getCallTime = (): number => Math.floor(performance.now() * 1000);
export const getReturnTime = (): number => Math.ceil(performance.now() * 1000);

export function incrementCount(map: Map<string, number>, key: string): void {
  map.set(key, (map.get(key) ?? 0) + 1);
}

/** Starts, extends or ends a client's outage. */
export function recordAttempt(history: RunHistory, client: string, call: number, isServed: boolean): void {
  const last = history.outages.findLast((outage) => outage.client === client);
  if (last === undefined || last.isOver) {
    if (!isServed) history.outages.push({ client, from: call, to: call, isOver: false });
  } else if (isServed) last.isOver = true;
  else last.to = Math.max(last.to, call);
}

export function recordViolation(history: RunHistory, kind: string, detail: string): void {
  history.violations.push({ kind, detail });
}

/** Shows only the first violations, because a diff of thousands would exhaust the memory. */
export function assertNoViolations(violations: readonly InvariantViolation[], message?: string): void {
  assert.deepEqual(violations.slice(0, 50), [], message);
}
