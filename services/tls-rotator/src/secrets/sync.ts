import { computeBackoffMs, STANDARD_JITTER } from '@colonnade/service-kit/backoff';
import type { KubeClient, KubeSecret } from '../kube/client.ts';
import type { LeafCertificate } from '../rules/leaf-certificate.ts';
import {
  isContested,
  type NamespaceSelection,
  NO_CONTENTION,
  recordOverwrittenSecretRestore,
  type SecretContention,
} from './selection.ts';
import {
  type CachedSecretSummary,
  describeImmutableSecret,
  hashTargetData,
  type TargetData,
  type TargetSecretWriteResult,
  TLS_TYPE,
  writeTargetSecret,
} from './write-target.ts';

export const TARGET_OUTCOMES = [
  'updated',
  'unchanged',
  'created',
  'missing',
  'failed',
  'contested',
  'conflict',
] as const;
export type TargetOutcomeCounts = Record<(typeof TARGET_OUTCOMES)[number], number>;
export type TargetFailure = { namespace: string; reason: string };
export type SyncResult = {
  counts: TargetOutcomeCounts;
  /** The first 20 failures, in this order: unconfirmed, failed, contested, conflicting. */
  failures: readonly TargetFailure[];
  /** Whether any target is waiting for an operator's confirmation. Such a target counts as failed. */
  needsConfirmation?: boolean;
  /** The time of the next retry of a failed or contested target, in epoch milliseconds. */
  retryAtMs: number | undefined;
  written: readonly { namespace: string; outcome: 'updated' | 'created' }[];
  /** Targets whose type is not `kubernetes.io/tls`, which some ingress controllers ignore. */
  nonTlsTargets: readonly { namespace: string; type: string }[];
  /** The namespaces of the targets whose own `ca.crt` trusted an earlier certificate, but not the current one. */
  outdatedCa: readonly string[];
};

export type SecretSyncJob = {
  /** The UID of the IngressTLS. */
  owner: string;
  secretName: string;
  createIfMissing: boolean;
  data: TargetData;
  selection: NamespaceSelection;
  /** Returns the older IngressTLS that manages this target, if any. Such a target is left alone. */
  findOtherOwner: (namespace: string) => string | undefined;
  /** Returns the reason, if any, that the source must not replace this certificate in a new target. */
  findKeepReason?: ((currentLeaf: LeafCertificate) => string | undefined) | undefined;
  /** The `retry` annotation. Changing it clears the backoff of failed and contested targets. */
  retry?: string | undefined;
  targets: { get(namespace: string): CachedSecretSummary | undefined; recordWrite(secret: KubeSecret): void };
};

const MAX_REPORTED_FAILURES = 20;

/** The state kept for one target between passes of an IngressTLS. */
type TargetState = {
  /** Conflicts over changes to the Secret are tracked separately from conflicts over its deletion. */
  contention: { changed: SecretContention; deleted: SecretContention };
  writtenHash: string | undefined;
  failure: FailedWrite | undefined;
  /** A `ca.crt` that never fit the certificate has another purpose, such as checking clients. */
  hasCaMatched?: boolean;
};

/** A failed write. It is not retried before `retryAtMs` unless the source or the Secret changes. */
type FailedWrite = {
  reason: string;
  tries: number;
  retryAtMs: number;
  desiredHash: string;
  version: string | undefined;
};

const RETRY_BACKOFF = { firstMs: 5000, maxMs: 10 * 60_000, jitter: STANDARD_JITTER };

type Tally = ReturnType<typeof createTally>;

function createTally(job: SecretSyncJob) {
  const counts = Object.fromEntries(TARGET_OUTCOMES.map((name) => [name, 0])) as TargetOutcomeCounts;
  const failures: Record<'unconfirmed' | 'failed' | 'contested' | 'conflict', TargetFailure[]> = {
    unconfirmed: [],
    failed: [],
    contested: [],
    conflict: [],
  };
  const written: { namespace: string; outcome: 'updated' | 'created' }[] = [];
  let retryAtMs: number | undefined;
  // A listed namespace that does not exist counts as a missing Secret.
  counts.missing += job.selection.absent.length;
  const fail = (kind: keyof typeof failures, namespace: string, reason: string) => {
    counts[kind === 'unconfirmed' ? 'failed' : kind] += 1;
    failures[kind].push({ namespace, reason });
  };
  const listFailures = () =>
    Object.values(failures)
      .flatMap((group) => group.toSorted((a, b) => (a.namespace < b.namespace ? -1 : 1)))
      .slice(0, MAX_REPORTED_FAILURES);
  return {
    add(namespace: string, result: Exclude<TargetSecretWriteResult, { outcome: 'failed' }>) {
      counts[result.outcome] += 1;
      if (result.outcome === 'updated' || result.outcome === 'created')
        written.push({ namespace, outcome: result.outcome });
    },
    failed(namespace: string, { reason, retryAtMs: atMs }: Pick<FailedWrite, 'reason' | 'retryAtMs'>) {
      retryAtMs = Math.min(retryAtMs ?? atMs, atMs);
      fail('failed', namespace, `${reason}; the next try is at ${new Date(atMs).toISOString()}`);
    },
    count(outcome: keyof TargetOutcomeCounts) {
      counts[outcome] += 1;
    },
    contested(namespace: string, untilMs: number) {
      retryAtMs = Math.min(retryAtMs ?? untilMs, untilMs);
      const writerNames = job.targets.get(namespace)?.writers.join(', ') || 'another writer';
      fail(
        'contested',
        namespace,
        `contested: ${writerNames} keeps changing it; the next try is at ${new Date(untilMs).toISOString()}`,
      );
    },
    unconfirmed: (namespace: string, reason: string) => fail('unconfirmed', namespace, reason),
    conflict(namespace: string, otherOwner: string) {
      fail('conflict', namespace, `the older IngressTLS ${otherOwner} manages this Secret`);
    },
    result: (): Omit<SyncResult, 'outdatedCa'> => ({
      counts,
      failures: listFailures(),
      needsConfirmation: failures.unconfirmed.length > 0,
      retryAtMs,
      written,
      nonTlsTargets: listNonTlsTargets(job),
    }),
  };
}

function listNonTlsTargets({
  selection,
  targets,
  findOtherOwner,
}: SecretSyncJob): SyncResult['nonTlsTargets'] {
  const getType = (namespace: string) => targets.get(namespace)?.type ?? TLS_TYPE;
  return selection.targets
    .filter((namespace) => getType(namespace) !== TLS_TYPE && findOtherOwner(namespace) === undefined)
    .map((namespace) => ({ namespace, type: getType(namespace) }));
}

type SyncPlan = {
  /** The changes in the order in which they would start. */
  changes: readonly { namespace: string; does: 'update' | 'create' }[];
  counts: TargetOutcomeCounts;
  failures: readonly TargetFailure[];
};

/**
 * Returns the reason, if any, to keep a new target's certificate. Once a target has held our certificate, anything that
 * another program puts there is overwritten.
 */
function findKeepReason(
  job: SecretSyncJob,
  state: TargetState | undefined,
  existing: CachedSecretSummary | undefined,
): string | undefined {
  return state?.writtenHash === undefined && existing?.leaf !== undefined
    ? job.findKeepReason?.(existing.leaf)
    : undefined;
}

/** Whether a target needs no write, or must not be written right now. If so, it is added to the tally. */
function tallyIfSkipped(
  job: SecretSyncJob,
  target: { namespace: string; desiredHash: string; state: TargetState | undefined; tally: Tally },
): boolean {
  const { namespace, desiredHash, state, tally } = target;
  const existing = job.targets.get(namespace);
  const contention = state?.contention[existing === undefined ? 'deleted' : 'changed'];
  const failure = state?.failure;
  const keepReason = existing?.hash === desiredHash ? undefined : findKeepReason(job, state, existing);
  if (keepReason !== undefined) tally.unconfirmed(namespace, keepReason);
  else if (existing?.hash === desiredHash) tally.count('unchanged');
  // A new source is written even if the target is contested.
  else if (
    contention !== undefined &&
    state?.writtenHash === desiredHash &&
    isContested(contention, Date.now())
  )
    tally.contested(namespace, contention.backOffUntilMs);
  else if (failure !== undefined && isBackingOff(failure, desiredHash, existing))
    tally.failed(namespace, failure);
  else return false;
  return true;
}

function isBackingOff(
  failure: FailedWrite,
  desiredHash: string,
  existing: CachedSecretSummary | undefined,
): boolean {
  const isSame = failure.desiredHash === desiredHash && failure.version === existing?.resourceVersion;
  // A longer wait than any back-off means that the date was set back.
  return isSame && Date.now() < failure.retryAtMs && failure.retryAtMs - Date.now() <= RETRY_BACKOFF.maxMs;
}

/** @param states the state from this process's earlier passes, which is not shared with other replicas */
function planSync(job: SecretSyncJob, states: ReadonlyMap<string, TargetState> | undefined): SyncPlan {
  const desiredHash = hashTargetData(job.data);
  const tally = createTally(job);
  const changes: { namespace: string; does: 'update' | 'create' }[] = [];
  const addChange = (namespace: string, does: 'update' | 'create') => {
    changes.push({ namespace, does });
    tally.count(does === 'update' ? 'updated' : 'created');
  };
  for (const namespace of job.selection.targets) {
    const existing = job.targets.get(namespace);
    const otherOwner = job.findOtherOwner(namespace);
    if (otherOwner !== undefined) tally.conflict(namespace, otherOwner);
    else if (tallyIfSkipped(job, { namespace, desiredHash, state: states?.get(namespace), tally })) continue;
    else if (existing?.immutable)
      tally.failed(namespace, {
        reason: describeImmutableSecret(namespace, job.secretName),
        retryAtMs: Date.now(),
      });
    else if (existing !== undefined) addChange(namespace, 'update');
    else if (job.createIfMissing) addChange(namespace, 'create');
    else tally.count('missing');
  }
  const { counts, failures } = tally.result();
  return { changes, counts, failures };
}

export type SyncTelemetry = {
  /** Logged at `debug` level, because the spec allows targets to be missing. */
  targetMissing(fields: { namespace: string; secretName: string }): void;
  targetWritten(fields: { namespace: string; secretName: string; outcome: 'updated' | 'created' }): void;
  targetFailed(fields: { namespace: string; secretName: string; reason: string }): void;
  targetContested(fields: { namespace: string; secretName: string; untilMs: number }): void;
};

export type SecretSync = {
  run(job: SecretSyncJob): Promise<SyncResult>;
  /** Predicts what `run` would do from cached state, without writing anything. */
  plan(job: SecretSyncJob): SyncPlan;
  forget(owner: string): void;
};

/** Copies the source's fields to every target of an IngressTLS, a few at a time. */
export function createSecretSync(client: KubeClient, telemetry: SyncTelemetry, writers: number): SecretSync {
  const statesByOwner = new Map<
    string,
    { retry: SecretSyncJob['retry']; states: Map<string, TargetState> }
  >();
  const findStates = ({ owner, retry }: SecretSyncJob) => {
    const entry = statesByOwner.get(owner);
    return entry?.retry === retry ? entry?.states : undefined;
  };
  return {
    forget: (owner) => void statesByOwner.delete(owner),
    plan: (job) => planSync(job, findStates(job)),
    async run(job) {
      const states = findStates(job) ?? new Map<string, TargetState>();
      statesByOwner.set(job.owner, { retry: job.retry, states });
      const tally = createTally(job);
      const desiredHash = hashTargetData(job.data);
      const queue = job.selection.targets.values();
      const runWorker = async () => {
        for (const namespace of queue) {
          const target = findDueTarget(job, { namespace, desiredHash, states, tally });
          if (target !== undefined) await syncTarget(client, job, telemetry, target);
        }
      };
      const results = await Promise.allSettled(Array.from({ length: writers }, runWorker));
      for (const workerResult of results) if (workerResult.status === 'rejected') throw workerResult.reason;
      const result = tally.result();
      // The map has an entry for every target without a conflict, so any extra entries are stale.
      if (states.size > job.selection.targets.length - result.counts.conflict) {
        const targets = new Set(job.selection.targets);
        for (const namespace of states.keys()) if (!targets.has(namespace)) states.delete(namespace);
      }
      const isOutdated = (namespace: string) =>
        states.get(namespace)?.hasCaMatched && job.targets.get(namespace)?.isCaMatching === false;
      return { ...result, outdatedCa: job.selection.targets.filter(isOutdated) };
    },
  };
}

type DueTarget = { namespace: string; desiredHash: string; state: TargetState; tally: Tally };

/** Returns the target if it needs a write now. Otherwise, adds it to the tally. */
function findDueTarget(
  job: SecretSyncJob,
  { namespace, desiredHash, states, tally }: Omit<DueTarget, 'state'> & { states: Map<string, TargetState> },
): DueTarget | undefined {
  const otherOwner = job.findOtherOwner(namespace);
  if (otherOwner !== undefined) return void tally.conflict(namespace, otherOwner);
  let state = states.get(namespace);
  if (state === undefined) {
    state = {
      contention: { changed: NO_CONTENTION, deleted: NO_CONTENTION },
      writtenHash: undefined,
      failure: undefined,
    };
    states.set(namespace, state);
  }
  const existing = job.targets.get(namespace);
  if (existing?.hash === desiredHash) state.writtenHash = desiredHash;
  if (existing?.isCaMatching) state.hasCaMatched = true;
  const target = { namespace, desiredHash, state, tally };
  return tallyIfSkipped(job, target) ? undefined : target;
}

async function syncTarget(
  client: KubeClient,
  job: SecretSyncJob,
  telemetry: SyncTelemetry,
  target: DueTarget,
): Promise<void> {
  const { namespace, desiredHash, state, tally } = target;
  const { secretName, createIfMissing, data, owner } = job;
  const existing = job.targets.get(namespace);
  const result = await writeTargetSecret(client, {
    namespace,
    secretName,
    data,
    existing,
    createIfMissing,
    owner,
    findKeepReason: (view) => findKeepReason(job, state, view),
  });
  if (result.outcome === 'failed') {
    const tries = (state.failure?.desiredHash === desiredHash ? state.failure.tries : 0) + 1;
    const retryAtMs = Date.now() + computeBackoffMs(tries, RETRY_BACKOFF);
    state.failure = {
      reason: result.reason,
      tries,
      retryAtMs,
      desiredHash,
      version: existing?.resourceVersion,
    };
    tally.failed(namespace, state.failure);
    return telemetry.targetFailed({ namespace, secretName, reason: result.reason });
  }
  state.failure = undefined;
  tally.add(namespace, result);
  if (result.outcome === 'missing') telemetry.targetMissing({ namespace, secretName });
  if (result.outcome !== 'updated' && result.outcome !== 'created') return;
  job.targets.recordWrite(result.secret);
  telemetry.targetWritten({ namespace, secretName, outcome: result.outcome });
  // The Secret had our content and the source is unchanged, so another program changed it.
  if (state.writtenHash === desiredHash) {
    // A deletion also counts as a change. But even while we are backing off from changes, we still recreate a deleted
    // Secret.
    for (const kind of existing === undefined ? (['deleted', 'changed'] as const) : (['changed'] as const)) {
      if (isContested(state.contention[kind], Date.now())) continue;
      const contention = recordOverwrittenSecretRestore(state.contention[kind], Date.now());
      state.contention[kind] = contention;
      const { backOffUntilMs } = contention;
      if (isContested(contention, Date.now()))
        telemetry.targetContested({ namespace, secretName, untilMs: backOffUntilMs });
    }
  }
  state.writtenHash = desiredHash;
}
