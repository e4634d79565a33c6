/** Identifies a value within a run. Every write uses a new ID, and `''` means that there is no value. */
export type ValueId = string;
export const ABSENT: ValueId = '';

/** One call on one register, as the client saw it. All times are microseconds on the same clock. */
export type Operation = {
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
export type Merge = {
  client: number;
  minion: string;
  call: number;
  return: number;
  clock: number;
  /** The value of every register that the minion should see. */
  seen: ReadonlyMap<string, ValueId>;
};

/** An HTTP request whose response guarantees that these stages are in the audit log. */
export type Recorded = { auditId: string; stages: readonly string[]; what: string };

export type Violation = {
  /** A fixed label for the promise that was broken. */
  kind: string;
  detail: string;
};

/** Everything that the clients saw during a run. */
export type History = {
  operations: Operation[];
  merges: Merge[];
  recorded: Recorded[];
  /** The number of error responses by code, from both the bridge and HTTP. */
  refusals: Map<string, number>;
  violations: Violation[];
  /** The times at which NATS was stopped, in milliseconds since the epoch. */
  natsEndedAtMs: number[];
  /** The secret stored under each pid, if a response revealed it. */
  secretOf: Map<string, ValueId>;
  /** The register of every pid that appeared in a response. */
  keyOf: Map<string, string>;
};

export function createHistory(): History {
  return {
    operations: [],
    merges: [],
    recorded: [],
    refusals: new Map(),
    violations: [],
    natsEndedAtMs: [],
    secretOf: new Map(),
    keyOf: new Map(),
  };
}

/** Call times round down and return times round up, so that an interval never appears shorter than it was. */
export const callTime = (): number => Math.floor(performance.now() * 1000);
export const returnTime = (): number => Math.ceil(performance.now() * 1000);

export function count(map: Map<string, number>, key: string): void {
  map.set(key, (map.get(key) ?? 0) + 1);
}

export function violate(history: History, kind: string, detail: string): void {
  history.violations.push({ kind, detail });
}
