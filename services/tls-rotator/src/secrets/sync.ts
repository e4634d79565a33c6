import { backoffMs, JITTER } from '@colonnade/service-kit/backoff';
import type { KubeClient, Secret } from '../kube/client.ts';
import type { Leaf } from '../rules/replacement.ts';
import { type Contest, isContested, NO_CONTEST, noteFight, type Selection } from './selection.ts';
import {
  dataHash,
  immutableReason,
  type TargetData,
  type TargetView,
  TLS_TYPE,
  type WriteResult,
  writeTarget,
} from './write-target.ts';

export const COUNTED = [
  'updated',
  'unchanged',
  'created',
  'missing',
  'failed',
  'contested',
  'conflict',
] as const;
export type Counts = Record<(typeof COUNTED)[number], number>;
export type Failure = { namespace: string; reason: string };
export type SyncResult = {
  counts: Counts;
  /** The first 20 failures, in this order: unconfirmed, failed, contested, conflicting. */
  failures: readonly Failure[];
  /** Whether any target is waiting for an operator's confirmation. Such a target counts as failed. */
  needsConfirmation?: boolean;
  /** The time of the next retry of a failed or contested target, in epoch milliseconds. */
  retryAtMs: number | undefined;
  written: readonly { namespace: string; outcome: 'updated' | 'created' }[];
  /** Targets whose type is not `kubernetes.io/tls`, which some ingress controllers ignore. */
  otherType: readonly { namespace: string; type: string }[];
  /** The namespaces of the targets whose own `ca.crt` trusted an earlier certificate, but not the current one. */
  outdatedCa: readonly string[];
};

export type SyncJob = {
  /** The UID of the IngressTLS. */
  owner: string;
  secretName: string;
  createIfMissing: boolean;
  data: TargetData;
  selection: Selection;
  /** Returns the older IngressTLS that manages this target, if any. Such a target is left alone. */
  rivalIn: (namespace: string) => string | undefined;
  /** Returns the reason, if any, that the source must not replace this certificate in a new target. */
  whyKeep?: ((present: Leaf) => string | undefined) | undefined;
  /** The `retry` annotation. Changing it clears the backoff of failed and contested targets. */
  retry?: string | undefined;
  targets: { get(namespace: string): TargetView | undefined; note(secret: Secret): void };
};

const SHOWN_FAILURES = 20;

/** The state kept for one target between passes of an IngressTLS. */
type Memory = {
  /** Conflicts over changes to the Secret are tracked separately from conflicts over its deletion. */
  contests: { changed: Contest; deleted: Contest };
  written: string | undefined;
  failure: Attempt | undefined;
  /** A `ca.crt` that never fit the certificate has another purpose, such as checking clients. */
  hasCaFit?: boolean;
};

/** A failed write. It is not retried before `retryAtMs` unless the source or the Secret changes. */
type Attempt = {
  reason: string;
  tries: number;
  retryAtMs: number;
  wanted: string;
  version: string | undefined;
};

const RETRY = { firstMs: 5000, maxMs: 10 * 60_000, jitter: JITTER };

type Tally = ReturnType<typeof createTally>;

function createTally(job: SyncJob) {
  const counts = Object.fromEntries(COUNTED.map((name) => [name, 0])) as Counts;
  const failures: Record<'unconfirmed' | 'failed' | 'contested' | 'conflict', Failure[]> = {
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
  const shown = () =>
    Object.values(failures)
      .flatMap((ofKind) => ofKind.toSorted((a, b) => (a.namespace < b.namespace ? -1 : 1)))
      .slice(0, SHOWN_FAILURES);
  return {
    add(namespace: string, result: Exclude<WriteResult, { outcome: 'failed' }>) {
      counts[result.outcome] += 1;
      if (result.outcome === 'updated' || result.outcome === 'created')
        written.push({ namespace, outcome: result.outcome });
    },
    failed(namespace: string, { reason, retryAtMs: atMs }: Pick<Attempt, 'reason' | 'retryAtMs'>) {
      retryAtMs = Math.min(retryAtMs ?? atMs, atMs);
      fail('failed', namespace, `${reason}; the next try is at ${new Date(atMs).toISOString()}`);
    },
    count(outcome: keyof Counts) {
      counts[outcome] += 1;
    },
    contested(namespace: string, untilMs: number) {
      retryAtMs = Math.min(retryAtMs ?? untilMs, untilMs);
      const who = job.targets.get(namespace)?.writers.join(', ') || 'another writer';
      fail(
        'contested',
        namespace,
        `contested: ${who} keeps changing it; the next try is at ${new Date(untilMs).toISOString()}`,
      );
    },
    unconfirmed: (namespace: string, reason: string) => fail('unconfirmed', namespace, reason),
    conflict(namespace: string, rival: string) {
      fail('conflict', namespace, `the older IngressTLS ${rival} manages this Secret`);
    },
    result: (): Omit<SyncResult, 'outdatedCa'> => ({
      counts,
      failures: shown(),
      needsConfirmation: failures.unconfirmed.length > 0,
      retryAtMs,
      written,
      otherType: otherTypeOf(job),
    }),
  };
}

function otherTypeOf({ selection, targets, rivalIn }: SyncJob): SyncResult['otherType'] {
  const typeIn = (namespace: string) => targets.get(namespace)?.type ?? TLS_TYPE;
  return selection.targets
    .filter((namespace) => typeIn(namespace) !== TLS_TYPE && rivalIn(namespace) === undefined)
    .map((namespace) => ({ namespace, type: typeIn(namespace) }));
}

type SyncPlan = {
  /** The changes in the order in which they would start. */
  changes: readonly { namespace: string; does: 'update' | 'create' }[];
  counts: Counts;
  failures: readonly Failure[];
};

/**
 * Returns the reason, if any, to keep a new target's certificate. Once a target has held our certificate, anything that
 * another program puts there is overwritten.
 */
function whyKeep(job: SyncJob, mine: Memory | undefined, seen: TargetView | undefined): string | undefined {
  return mine?.written === undefined && seen?.leaf !== undefined ? job.whyKeep?.(seen.leaf) : undefined;
}

/** Whether a target needs no write, or must not be written right now. If so, it is added to the tally. */
function isSettled(
  job: SyncJob,
  one: { namespace: string; wanted: string; mine: Memory | undefined; tally: Tally },
): boolean {
  const { namespace, wanted, mine, tally } = one;
  const seen = job.targets.get(namespace);
  const contest = mine?.contests[seen === undefined ? 'deleted' : 'changed'];
  const failure = mine?.failure;
  const kept = seen?.hash === wanted ? undefined : whyKeep(job, mine, seen);
  if (kept !== undefined) tally.unconfirmed(namespace, kept);
  else if (seen?.hash === wanted) tally.count('unchanged');
  // A new source is written even if the target is contested.
  else if (contest !== undefined && mine?.written === wanted && isContested(contest, Date.now()))
    tally.contested(namespace, contest.backOffUntilMs);
  else if (failure !== undefined && isTooEarly(failure, wanted, seen)) tally.failed(namespace, failure);
  else return false;
  return true;
}

function isTooEarly(failure: Attempt, wanted: string, seen: TargetView | undefined): boolean {
  const isSame = failure.wanted === wanted && failure.version === seen?.resourceVersion;
  // A longer wait than any back-off means that the date was set back.
  return isSame && Date.now() < failure.retryAtMs && failure.retryAtMs - Date.now() <= RETRY.maxMs;
}

/** @param memory the state from this process's earlier passes, which is not shared with other replicas */
function planSync(job: SyncJob, memory: ReadonlyMap<string, Memory> | undefined): SyncPlan {
  const wanted = dataHash(job.data);
  const tally = createTally(job);
  const changes: { namespace: string; does: 'update' | 'create' }[] = [];
  const change = (namespace: string, does: 'update' | 'create') => {
    changes.push({ namespace, does });
    tally.count(does === 'update' ? 'updated' : 'created');
  };
  for (const namespace of job.selection.targets) {
    const seen = job.targets.get(namespace);
    const rival = job.rivalIn(namespace);
    if (rival !== undefined) tally.conflict(namespace, rival);
    else if (isSettled(job, { namespace, wanted, mine: memory?.get(namespace), tally })) continue;
    else if (seen?.immutable)
      tally.failed(namespace, { reason: immutableReason(namespace, job.secretName), retryAtMs: Date.now() });
    else if (seen !== undefined) change(namespace, 'update');
    else if (job.createIfMissing) change(namespace, 'create');
    else tally.count('missing');
  }
  const { counts, failures } = tally.result();
  return { changes, counts, failures };
}

export type SyncWatcher = {
  /** Logged at `debug` level, because the spec allows targets to be missing. */
  targetMissing(facts: { namespace: string; secretName: string }): void;
  targetWritten(facts: { namespace: string; secretName: string; outcome: 'updated' | 'created' }): void;
  targetFailed(facts: { namespace: string; secretName: string; reason: string }): void;
  targetContested(facts: { namespace: string; secretName: string; untilMs: number }): void;
};

export type SecretSync = {
  run(job: SyncJob): Promise<SyncResult>;
  /** Predicts what `run` would do from cached state, without writing anything. */
  plan(job: SyncJob): SyncPlan;
  forget(owner: string): void;
};

/** Copies the source's fields to every target of an IngressTLS, a few at a time. */
export function createSecretSync(client: KubeClient, watcher: SyncWatcher, writers: number): SecretSync {
  const memories = new Map<string, { retry: SyncJob['retry']; memory: Map<string, Memory> }>();
  const recall = ({ owner, retry }: SyncJob) => {
    const kept = memories.get(owner);
    return kept?.retry === retry ? kept?.memory : undefined;
  };
  return {
    forget: (owner) => void memories.delete(owner),
    plan: (job) => planSync(job, recall(job)),
    async run(job) {
      const memory = recall(job) ?? new Map<string, Memory>();
      memories.set(job.owner, { retry: job.retry, memory });
      const tally = createTally(job);
      const wanted = dataHash(job.data);
      const queue = job.selection.targets.values();
      const work = async () => {
        for (const namespace of queue) {
          const one = findDue(job, { namespace, wanted, memory, tally });
          if (one !== undefined) await writeOne(client, job, watcher, one);
        }
      };
      const ends = await Promise.allSettled(Array.from({ length: writers }, work));
      for (const end of ends) if (end.status === 'rejected') throw end.reason;
      const result = tally.result();
      // The map has an entry for every target without a conflict, so any extra entries are stale.
      if (memory.size > job.selection.targets.length - result.counts.conflict) {
        const targets = new Set(job.selection.targets);
        for (const namespace of memory.keys()) if (!targets.has(namespace)) memory.delete(namespace);
      }
      const isOutdated = (namespace: string) =>
        memory.get(namespace)?.hasCaFit && job.targets.get(namespace)?.caFits === false;
      return { ...result, outdatedCa: job.selection.targets.filter(isOutdated) };
    },
  };
}

type DueTarget = { namespace: string; wanted: string; mine: Memory; tally: Tally };

/** Returns the target if it needs a write now. Otherwise, adds it to the tally. */
function findDue(
  job: SyncJob,
  { namespace, wanted, memory, tally }: Omit<DueTarget, 'mine'> & { memory: Map<string, Memory> },
): DueTarget | undefined {
  const rival = job.rivalIn(namespace);
  if (rival !== undefined) return void tally.conflict(namespace, rival);
  let mine = memory.get(namespace);
  if (mine === undefined) {
    mine = { contests: { changed: NO_CONTEST, deleted: NO_CONTEST }, written: undefined, failure: undefined };
    memory.set(namespace, mine);
  }
  const seen = job.targets.get(namespace);
  if (seen?.hash === wanted) mine.written = wanted;
  if (seen?.caFits) mine.hasCaFit = true;
  const one = { namespace, wanted, mine, tally };
  return isSettled(job, one) ? undefined : one;
}

async function writeOne(
  client: KubeClient,
  job: SyncJob,
  watcher: SyncWatcher,
  one: DueTarget,
): Promise<void> {
  const { namespace, wanted, mine, tally } = one;
  const { secretName, createIfMissing, data, owner } = job;
  const seen = job.targets.get(namespace);
  const result = await writeTarget(client, {
    namespace,
    secretName,
    data,
    seen,
    createIfMissing,
    owner,
    whyKeep: (found) => whyKeep(job, mine, found),
  });
  if (result.outcome === 'failed') {
    const tries = (mine.failure?.wanted === wanted ? mine.failure.tries : 0) + 1;
    const retryAtMs = Date.now() + backoffMs(tries, RETRY);
    mine.failure = { reason: result.reason, tries, retryAtMs, wanted, version: seen?.resourceVersion };
    tally.failed(namespace, mine.failure);
    return watcher.targetFailed({ namespace, secretName, reason: result.reason });
  }
  mine.failure = undefined;
  tally.add(namespace, result);
  if (result.outcome === 'missing') watcher.targetMissing({ namespace, secretName });
  if (result.outcome !== 'updated' && result.outcome !== 'created') return;
  job.targets.note(result.secret);
  watcher.targetWritten({ namespace, secretName, outcome: result.outcome });
  // The Secret had our content and the source is unchanged, so another program changed it.
  if (mine.written === wanted) {
    // A deletion also counts as a change. But even while we are backing off from changes, we still recreate a deleted
    // Secret.
    for (const kind of seen === undefined ? (['deleted', 'changed'] as const) : (['changed'] as const)) {
      if (isContested(mine.contests[kind], Date.now())) continue;
      const contest = noteFight(mine.contests[kind], Date.now());
      mine.contests[kind] = contest;
      const { backOffUntilMs } = contest;
      if (isContested(contest, Date.now()))
        watcher.targetContested({ namespace, secretName, untilMs: backOffUntilMs });
    }
  }
  mine.written = wanted;
}
