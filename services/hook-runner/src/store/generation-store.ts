import { hash } from 'node:crypto';
import type { AffectedMinionInfo } from '@colonnade/contracts';
import type { DateGuard } from '@colonnade/service-kit/date-guard';
import type { Database, FencedWrite } from './database.ts';
import type { FailoverPolicyStore } from './failover-policy-store.ts';
import {
  createTouchedTargetStore,
  dedupeTouchedTargets,
  formatMinionName,
  type MinionName,
  type PendingChanges,
  parseMinionName,
  type TouchedTarget,
  toMinionTarget,
} from './touched-targets.ts';

export type GenerationRecord = {
  /** The start time in ISO 8601, unique for each generation. */
  id: string;
  endedAt: string;
  status: 'finished' | 'failed';
  /** The minions whose policies changed, as `master/id`. */
  updated: readonly string[];
  failed: readonly { minion: string; reason: string }[];
  reason: string | undefined;
  /** Whether Salt was told to refresh the updated minions. Absent if there were none, or if the outcome is unknown. */
  refresh?: RefreshStatus;
  causes?: string[];
  timing?: { step: string; ms: number }[];
};

/**
 * `waiting`: the masters have not been notified yet. `dropped`: they were unreachable for too long. `off`: the refresh
 * hook is disabled.
 */
export type RefreshStatus = 'notified' | 'waiting' | 'dropped' | 'off';

/** A generation without its lists of minions, which can cover the whole estate. */
export type GenerationSummary = Omit<GenerationRecord, 'updated' | 'failed' | 'refresh'> & {
  updatedCount: number;
  failedCount: number;
};

/** A minion to retry. `gone` means that its folder could not be removed. */
export type MinionRetry = { minion: MinionName; delayMs: number; tries: number; gone: boolean };

export type SwappedPolicy = { minion: AffectedMinionInfo; digest: string };

/** Tracks pending changes, past generations and active policies. Every write checks the leader's fence. */
export type GenerationStore = {
  shared: FailoverPolicyStore;
  /** The last generation that must not refresh a minion, by `master/id`. Kept only in memory. */
  skippedRefreshes: Map<string, string>;
  /** The minions that failed in their last generation. Kept only in memory, since no grain is volatile at startup. */
  failedMinions: Set<string>;
  /** The last refresh of a rejected minion for its lookup secrets. Kept only in memory, since a repeat is harmless. */
  lookupRefreshes: Map<string, { generation: string; digest: string }>;
  /**
   * Records all touches in one transaction, because an import can touch thousands of minions and each transaction waits
   * for the disk.
   */
  touch(touched: readonly TouchedTarget[], options?: { rewrite?: boolean; gone?: boolean }): void;
  readPending(): PendingChanges | undefined;
  /** Returns the ten most recent causes. If several changes touch the same minions, only the last one is kept. */
  listCauses(pending: PendingChanges): string[];
  /** Milliseconds until the next minion retry, or undefined if none is scheduled. */
  dueInMs(): number | undefined;
  /**
   * Returns the digests of the active policies, keyed by `master/id`. Omits minions whose digest is unknown, such as
   * during a swap.
   */
  readDigests(minions: readonly MinionName[]): ReadonlyMap<string, string>;
  readAllDigests(): ReadonlyMap<string, string>;
  /** Forgets the digests of minions whose folders may no longer match them, and touches those minions. */
  forgetDigests(minions: readonly MinionName[]): void;
  /** Makes these minions count as updated in their next generation, which happens at the next startup at the latest. */
  invalidateDigests(minions: readonly MinionName[]): void;
  /** Whether this leader or the previous one has invalidated the minion's digest. */
  isInvalidated(minion: MinionName): boolean;
  /**
   * Call this before swapping these minions' policies. Their active policies count as unknown until `recordSwapped`.
   * @throws ColonnadeError `conflict` if another runner is now the leader, in which case nothing may be activated
   */
  beginSwap(minions: readonly MinionName[]): void;
  /**
   * Records that the new policies are active.
   * @param pendingHooksGeneration the generation whose node-finished hooks still have to run for these minions
   */
  recordSwapped(swapped: readonly SwappedPolicy[], pendingHooksGeneration: string | undefined): void;
  /** Records the digests of active policies whose sources were replaced. The minions don't count as updated. */
  recordNewSources(policies: readonly SwappedPolicy[]): void;
  /**
   * Minions with new policies that no finished generation has reported yet, including those of interrupted generations.
   */
  listSwapped(): readonly AffectedMinionInfo[];
  /** Returns the swapped minions whose node-finished hooks have not completed, each with its generation. */
  listPendingHooks(): readonly { minion: AffectedMinionInfo; generation: string }[];
  recordHooksFinished(minion: MinionName): void;
  forget(minion: MinionName): void;
  /**
   * Ends a generation in one transaction: stores the outcome, clears the changes in `pending` (if it is undefined, they
   * stay pending), clears the retries of the minions in `checked`, and schedules the new retries.
   */
  end(
    record: GenerationRecord,
    pending: PendingChanges | undefined,
    checked: readonly MinionName[],
    retries: readonly MinionRetry[],
  ): void;
  /**
   * Replaces the set of folders that have no minion.
   * @returns those that have been orphaned for at least `minAgeMs`
   */
  trackOrphans(minions: readonly MinionName[], minAgeMs: number): readonly MinionName[];
  /** @param minions the list that was queued, as `master/id` */
  recordRefresh(generation: string, outcome: 'notified' | 'dropped', minions: readonly string[]): void;
  /** Whether the list that was sent or dropped had exactly the updated minions. A customized hook may queue fewer. */
  isFullyQueued(record: GenerationRecord): boolean;
  /** Returns generations last to first, whatever their dates, optionally only those that ran before `before`. */
  history(limit: number, before?: string): readonly GenerationSummary[];
  find(id: string): GenerationRecord | undefined;
  /** Returns the generations after `since` whose minions are still waiting for a refresh. */
  listUnrefreshed(since: string): readonly GenerationRecord[];
  pruneBefore(ms: number): void;
  /** The oldest generation whose event has not been published yet. */
  nextUnpublished(): string | undefined;
  markPublished(id: string): void;
};

/** A list's digest has its own row in `refreshes`, next to the row of its outcome. */
const getListKey = (generation: string) => `${generation}/list`;
const hashMinionList = (minions: readonly string[]) => hash('sha256', minions.toSorted().join('\n'));

export function createGenerationStore(
  db: Database,
  write: FencedWrite,
  nowMs: () => number,
  shared: FailoverPolicyStore,
  dateGuard: DateGuard,
): GenerationStore {
  const touches = createTouchedTargetStore(db, nowMs);
  const policies = createPolicyMethods(db, write, shared);
  const skippedRefreshes = new Map<string, string>();
  const failedMinions = new Set<string>();
  const lookupRefreshes: GenerationStore['lookupRefreshes'] = new Map();
  return {
    shared,
    skippedRefreshes,
    failedMinions,
    lookupRefreshes,
    touch: (touched, options) =>
      write(() => {
        for (const touch of dedupeTouchedTargets(touched)) touches.add(touch, options);
      }),
    readPending: touches.readPending,
    dueInMs: touches.dueInMs,
    listCauses: touches.listCauses,
    // No need to sync. Losing this write is the same as crashing just before it: the event is published again.
    markPublished: (id) =>
      write(() => db.run('DELETE FROM unpublished WHERE generation = ?', id), 'unsynced'),
    ...policies,
    forget(minion) {
      policies.forget(minion);
      skippedRefreshes.delete(formatMinionName(minion));
      failedMinions.delete(formatMinionName(minion));
      lookupRefreshes.delete(formatMinionName(minion));
    },
    trackOrphans: (minions, minAgeMs) => trackOrphans(db, write, minions, dateGuard.trustedNowMs(), minAgeMs),
    forgetDigests: (minions) =>
      write(() => {
        dropDigests(db, minions);
        for (const minion of minions) touches.add(toMinionTarget(minion));
      }),
    end: (record, pending, checked, retries) =>
      write(() => {
        db.run(
          'INSERT OR REPLACE INTO generations (id, record) VALUES (?, ?)',
          record.id,
          JSON.stringify(record),
        );
        db.run('INSERT OR IGNORE INTO unpublished (generation) VALUES (?)', record.id);
        if (pending !== undefined) touches.drop(pending, checked);
        shared.report(pending?.touched.some(({ kind }) => kind === 'all') ? checked : undefined);
        db.run('DELETE FROM swapped');
        for (const { minion, delayMs, ...options } of retries)
          touches.add(toMinionTarget(minion), { ...options, delayMs });
      }),
    ...createRecordQueries(db),
    recordRefresh: (generation, outcome, minions) =>
      write(() => {
        const put = 'INSERT OR REPLACE INTO refreshes (generation, outcome, at_ms) VALUES (?, ?, ?)';
        db.run(put, generation, outcome, nowMs());
        db.run(put, getListKey(generation), hashMinionList(minions), nowMs());
      }),
    pruneBefore: (ms) =>
      write(() => {
        db.run('DELETE FROM generations WHERE id < ?', new Date(ms).toISOString());
        db.run('DELETE FROM refreshes WHERE at_ms < ?', ms);
      }),
  };
}

function createRecordQueries(
  db: Database,
): Pick<GenerationStore, 'history' | 'find' | 'nextUnpublished' | 'listUnrefreshed' | 'isFullyQueued'> {
  return {
    isFullyQueued: ({ id, updated }) =>
      db.get<{ outcome: string }>('SELECT outcome FROM refreshes WHERE generation = ?', getListKey(id))
        ?.outcome === hashMinionList(updated),
    listUnrefreshed: (since) =>
      db
        .all<{ record: string }>(
          `SELECT record FROM generations WHERE id > ? AND id NOT IN (SELECT generation FROM refreshes)
             AND record ->> '$.refresh' = 'waiting'`,
          since,
        )
        .map(({ record }) => JSON.parse(record) as GenerationRecord),
    nextUnpublished: () =>
      db.get<{ id: string }>('SELECT generation AS id FROM unpublished ORDER BY 1 LIMIT 1')?.id,
    history: (limit, before = '~') =>
      db
        .all<Omit<GenerationSummary, 'reason'> & { reason: string | null }>(
          // A record can be almost 1 MiB in a large estate, so avoid loading hundreds of them in full.
          `SELECT id, record ->> '$.endedAt' AS endedAt, record ->> '$.status' AS status, record ->> '$.reason' AS reason,
             json_array_length(record, '$.updated') AS updatedCount, json_array_length(record, '$.failed') AS failedCount
           FROM generations WHERE coalesce(rowid < (SELECT rowid FROM generations WHERE id = ?1), id < ?1)
           ORDER BY rowid DESC LIMIT ?2`,
          before,
          limit,
        )
        .map(({ reason, ...row }) => ({ ...row, reason: reason ?? undefined })),
    find(id) {
      const row = db.get<{ record: string; outcome: RefreshStatus | null }>(
        'SELECT record, outcome FROM generations LEFT JOIN refreshes ON generation = id WHERE id = ?',
        id,
      );
      if (row === undefined) return undefined;
      const record = JSON.parse(row.record) as GenerationRecord;
      return row.outcome === null ? record : { ...record, refresh: row.outcome };
    },
  };
}

function trackOrphans(
  db: Database,
  write: FencedWrite,
  minions: readonly MinionName[],
  nowMs: number | undefined,
  minAgeMs: number,
): readonly MinionName[] {
  const names = JSON.stringify(minions.map(formatMinionName));
  write(() => {
    db.run('DELETE FROM lost WHERE minion NOT IN (SELECT value FROM json_each(?))', names);
    if (nowMs === undefined) return;
    db.run('INSERT OR IGNORE INTO lost (minion, since_ms) SELECT value, ? FROM json_each(?)', nowMs, names);
  });
  if (nowMs === undefined) return [];
  const rows = db.all<{ minion: string }>('SELECT minion FROM lost WHERE since_ms <= ?', nowMs - minAgeMs);
  return rows.map(({ minion }) => parseMinionName(minion));
}

type PolicyMethod =
  | 'readDigests'
  | 'readAllDigests'
  | 'invalidateDigests'
  | 'isInvalidated'
  | 'beginSwap'
  | 'recordSwapped'
  | 'recordNewSources'
  | 'listSwapped'
  | 'listPendingHooks'
  | 'recordHooksFinished'
  | 'forget';

/** Matches no policy folder. */
const INVALID_DIGEST = '0'.repeat(64);

type DigestRow = { minion: string; digest: string };
const toDigestMap = (rows: readonly DigestRow[]) =>
  new Map(rows.map(({ minion, digest }) => [minion, digest]));

function dropDigests(db: Database, minions: readonly MinionName[]): void {
  for (const minion of minions) {
    for (const table of ['policies', 'inherited'])
      db.run(`DELETE FROM ${table} WHERE minion = ?`, formatMinionName(minion));
  }
}

function createPolicyMethods(
  db: Database,
  write: FencedWrite,
  shared: FailoverPolicyStore,
): Pick<GenerationStore, PolicyMethod> {
  const selectSwapped = (where: string) =>
    db
      .all<{ facts: string; owed: string | null }>(`SELECT facts, owed FROM swapped ${where} ORDER BY rowid`)
      .map(({ facts, owed }) => ({
        minion: JSON.parse(facts) as AffectedMinionInfo,
        generation: owed ?? '',
      }));
  return {
    readDigests(minions) {
      const rows = db.all<DigestRow>(
        'SELECT minion, digest FROM policies WHERE minion IN (SELECT value FROM json_each(?))',
        JSON.stringify(minions.map(formatMinionName)),
      );
      return toDigestMap(rows.filter(({ digest }) => digest !== INVALID_DIGEST));
    },
    readAllDigests: () => toDigestMap(db.all<DigestRow>('SELECT minion, digest FROM policies')),
    invalidateDigests: (minions) =>
      write(() => {
        for (const name of minions.map(formatMinionName)) {
          for (const table of ['policies', 'reported', 'inherited'])
            db.run(`UPDATE ${table} SET digest = ? WHERE minion = ?`, INVALID_DIGEST, name);
        }
      }),
    isInvalidated: (minion) =>
      db.get(
        `SELECT 1 FROM policies WHERE minion = ?1 AND digest = ?2
           UNION ALL SELECT 1 FROM inherited WHERE minion = ?1 AND digest = ?2`,
        formatMinionName(minion),
        INVALID_DIGEST,
      ) !== undefined,
    beginSwap: (minions) => write(() => dropDigests(db, minions)),
    // No need to sync. Losing this write is the same as crashing just before it: the next generation reads the files
    // instead.
    recordSwapped: (minions, pendingHooksGeneration) =>
      write(() => {
        for (const { minion, digest } of minions) {
          const name = formatMinionName(minion);
          db.run('DELETE FROM inherited WHERE minion = ?', name);
          db.run('INSERT OR REPLACE INTO policies (minion, digest) VALUES (?, ?)', name, digest);
          db.run(
            'INSERT OR REPLACE INTO swapped (minion, facts, owed) VALUES (?, ?, ?)',
            name,
            JSON.stringify(minion),
            pendingHooksGeneration ?? null,
          );
        }
      }, 'unsynced'),
    recordNewSources: (minions) =>
      write(() => {
        for (const { minion, digest } of minions) {
          const name = formatMinionName(minion);
          db.run('UPDATE policies SET digest = ? WHERE minion = ?', digest, name);
          db.run(
            'UPDATE reported SET digest = ? WHERE minion = ? AND minion NOT IN (SELECT minion FROM swapped)',
            digest,
            name,
          );
        }
      }, 'unsynced'),
    listSwapped: () => selectSwapped('').map(({ minion }) => minion),
    listPendingHooks: () => selectSwapped('WHERE owed IS NOT NULL'),
    recordHooksFinished: (minion) =>
      write(() => db.run('UPDATE swapped SET owed = NULL WHERE minion = ?', formatMinionName(minion))),
    forget: (minion) =>
      write(() => {
        shared.forget(minion);
        for (const table of ['policies', 'swapped', 'lost']) {
          db.run(`DELETE FROM ${table} WHERE minion = ?`, formatMinionName(minion));
        }
      }),
  };
}
