import type { TargetFailure, TargetOutcomeCounts } from './secrets/sync.ts';

export const CONDITION_TYPES = ['Ready', 'SecretsSynced', 'APIServersRotated', 'Degraded', 'Served'] as const;
export type ConditionType = (typeof CONDITION_TYPES)[number];
export type Condition = {
  type: ConditionType;
  status: 'True' | 'False' | 'Unknown';
  reason: string;
  message: string;
  observedGeneration: number;
  lastTransitionTime: string;
};

/** Returns the current time in Kubernetes format, without fractional seconds. */
export function getKubeTimestamp(): string {
  return new Date().toISOString().replace(/\.\d+/u, '');
}

export type NodePhase =
  | 'Pending'
  | 'Waiting'
  | 'Writing'
  | 'Stopping'
  | 'Starting'
  | 'Reloading'
  | 'Done'
  | 'RollingBack'
  | 'RolledBack'
  | 'Failed'
  | 'Unreachable';
export type NodeStatus = {
  name: string;
  address: string;
  phase: NodePhase;
  message?: string;
  /** The SHA-256 of the file on the node. */
  caHash?: string;
  /** The SHA-256 of the certificate that the node's API server presented. */
  fingerprint?: string;
  startedAt?: string;
  finishedAt?: string;
};

/**
 * The result of checking one ingress host at one address: the SHA-256 of its certificate, and any reason that a client
 * would reject it.
 */
export type HostCertificateResult = {
  namespace: string;
  host: string;
  address: string;
  fingerprint?: string;
  error?: string;
};

export type ServedCertificateStatus = {
  /** The SHA-256 of the source's certificate at the time of the check. */
  expected: string;
  matching: number;
  /** The number of hosts that serve a different certificate, or one that does not cover them. */
  other: number;
  unreachable: number;
  /** The first 100 hosts: those with the wrong certificate, then unreachable ones, then the rest. */
  hosts: readonly HostCertificateResult[];
  /** The reason the list of hosts may be incomplete. */
  error?: string;
};

export type IngressTlsStatus = {
  observedGeneration?: number;
  source?: { fingerprint: string; notAfter: string };
  targets?: TargetOutcomeCounts;
  failures?: readonly TargetFailure[];
  nodes?: readonly NodeStatus[];
  served?: ServedCertificateStatus;
  /** Which source all the Secrets hold, how long they have held it, and when the old CAs will be dropped. */
  trust?: { fingerprint: string; servedSince: string; dropOldAt?: string };
  /** A stopped rollout. It restarts when the source, the spec or the `retry` annotation changes. */
  stopped?: { node: string; step: string; output: string; for: string };
  conditions?: readonly Condition[];
};

export type ConditionVerdict = { status: Condition['status']; reason: string; message?: string };

/** Computes the conditions after a pass. `lastTransitionTime` changes only when a condition's status does. */
export function computeConditions(
  before: readonly Condition[],
  verdicts: Readonly<Record<ConditionType, ConditionVerdict>>,
  generation: number,
  now: string,
): Condition[] {
  return CONDITION_TYPES.map((type) => {
    const { status, reason, message = '' } = verdicts[type];
    const previous = before.find((condition) => condition.type === type);
    const lastTransitionTime = previous?.status === status ? previous.lastTransitionTime : now;
    return {
      type,
      status,
      reason,
      message: message.slice(0, 1024),
      observedGeneration: generation,
      lastTransitionTime,
    };
  });
}

/** Compares two statuses, treating undefined fields as absent. */
export function isSameStatus(a: IngressTlsStatus, b: IngressTlsStatus): boolean {
  return toCanonicalJson(a) === toCanonicalJson(b);
}

function toCanonicalJson(input: unknown): string {
  return JSON.stringify(input, (_key, value: unknown) => {
    if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
    return Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)));
  });
}

/** Builds a merge patch that turns `before` into `after`. Removed fields become null, and arrays are replaced whole. */
export function buildStatusPatch(before: IngressTlsStatus, after: IngressTlsStatus): Record<string, unknown> {
  const removedKeys = Object.keys(before).filter((key) => after[key as keyof IngressTlsStatus] === undefined);
  return { ...nullRemovedKeys(before, after), ...Object.fromEntries(removedKeys.map((key) => [key, null])) };
}

/** Nested objects are merged key by key, so their removed keys must be set to null too. */
function nullRemovedKeys(before: object, after: object): Record<string, unknown> {
  return Object.fromEntries(
    Object.entries(after).map(([key, value]: [string, unknown]) => {
      const previous = (before as Record<string, unknown>)[key];
      if (!isPlainObject(value) || !isPlainObject(previous)) return [key, value];
      const removedKeys = Object.keys(previous).filter((nestedKey) => value[nestedKey] === undefined);
      return [key, { ...value, ...Object.fromEntries(removedKeys.map((nestedKey) => [nestedKey, null])) }];
    }),
  );
}

function isPlainObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
