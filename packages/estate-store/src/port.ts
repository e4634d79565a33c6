import type { TgtType } from '@colonnade/contracts';
import type { NeededFile } from '@colonnade/service-kit/restart';
import type { Value } from '@colonnade/value';
import type { MetadataStore } from './metadata.ts';
import type { WriteBatch, WriteBatchResult } from './mutations/batch.ts';
import type { InstallationMarkSwap } from './mutations/installation-mark.ts';
import type { MinionEvidence } from './mutations/record-minion-evidence.ts';
import type { BulkStore } from './port-bulk.ts';
import type { HistoryStore } from './port-history.ts';
import type { KeyRotationStore } from './port-keys.ts';
import type { MinionStateReads } from './reads/minion-states.ts';
import type { RecordReads } from './reads/records.ts';
import type { SecretUseReads } from './reads/secret-uses.ts';
import type { ChangeKey, Clock, OutboxRow, StoredLease } from './records/bookkeeping.ts';
import type { PillarRecord } from './records/pillars.ts';
import type {
  CollectionRecord,
  InventoryRecord,
  MasterRecord,
  MinionRecord,
  TaskRecord,
} from './records/records.ts';
import type { Page, StorePageRequest } from './rules/page.ts';

/**
 * The interface of the estate store. It has one writer (pillar-api) and any number of readers (pillar-merger). Every
 * write is a batch of mutations in one transaction, which advances the clock by one and records history rows, change
 * keys and outbox rows.
 */

export type EstateSnapshotQuery = {
  /** Report the changes after this clock. Undefined reports everything as changed. */
  since: Clock | undefined;
  /** The pillarenvs to read in full. */
  scopes: readonly string[];
  collections: boolean;
  masters: readonly string[];
  minions: readonly { master: string; id: string }[];
  tasks?: readonly string[];
  /**
   * Keys are `master/id`. Not every change to an inventory records a change key, so the result is valid only at the
   * snapshot's own clock.
   */
  inventories?: readonly string[];
  vetoHook?: boolean;
};

/** A consistent snapshot of the clock, the changes after the query's `since`, and the requested rows. */
export type EstateSnapshot = {
  clock: Clock;
  /** `all` if too much changed, the change list was trimmed, or the incarnation differs. */
  changed: readonly ChangeKey[] | 'all';
  scopes: ReadonlyMap<string, readonly PillarRecord[]>;
  collections: readonly CollectionRecord[] | undefined;
  masters: ReadonlyMap<string, MasterRecord | undefined>;
  /** Keyed by `master/id`. */
  minions: ReadonlyMap<string, MinionRecord | undefined>;
  tasks: ReadonlyMap<string, TaskRecord | undefined>;
  /** Present only if the query asks for inventories. */
  inventories?: ReadonlyMap<string, InventoryRecord | undefined>;
  /** Set until pillar-api has migrated the store. A migration changes rows without advancing the clock. */
  isUnmigrated?: true;
  /** The key that signs generations. Present only if the query has `vetoHook`, and a node-ready hook is installed. */
  generationKey?: string | undefined;
};

export type PillarFilter = {
  tgtTypes: readonly TgtType[];
  tgtId?: string | readonly string[];
  pillarenv?: string;
  name?: string;
  /** Only the pillars of this master's minions. */
  master?: string;
};

/** The read-only interface, which is all that pillar-merger gets. */
export interface EstateReader extends AsyncDisposable {
  /** Reads one snapshot. Throws `unavailable` when the store cannot answer. */
  snapshot(query: EstateSnapshotQuery): Promise<EstateSnapshot>;
  /** Lists all masters. The mergers read one Redis stream for each. */
  listMasters(): Promise<readonly MasterRecord[]>;
  getMinionStates: MinionStateReads['getMinionStates'];
  /** Fails on a store that has not been migrated. */
  getSecretUses: SecretUseReads['getSecretUses'];
  /** May fail on a store that has not been migrated. */
  readMetadata: MetadataStore['readMetadata'];
  /** Rejects with `unavailable` when the store cannot answer. */
  ping(): Promise<void>;
  /** Whether a call has found the file corrupt. Only SQLite has this. */
  isCorrupt?(): boolean;
}

/** A database server. `fault` completes a sentence about it, and is null if it works. */
export type DatabaseServerStatus = {
  address: string;
  fault: string | null;
  role?: 'arbiter' | 'router' | undefined;
};

/** The full interface, used only by pillar-api. */
export interface EstateStore
  extends EstateReader,
    RecordReads,
    MinionStateReads,
    SecretUseReads,
    BulkStore,
    HistoryStore,
    MetadataStore,
    KeyRotationStore {
  /**
   * Writes a batch atomically, as one tick. Can fail with already_exists, precondition_failed, not_found, conflict,
   * bad_request and others.
   */
  write(batch: WriteBatch): Promise<WriteBatchResult>;
  getPillar(pid: string): Promise<PillarRecord | undefined>;
  findPillar(
    tgtType: TgtType,
    tgtId: string,
    name: string,
    pillarenv: string,
  ): Promise<PillarRecord | undefined>;
  listPillars(filter: PillarFilter, page: StorePageRequest): Promise<Page<PillarRecord>>;
  /** Lists the pillars with outlines, in pid order. Minions' own generated values are left out. */
  listOutlines(page: StorePageRequest): Promise<Page<PillarRecord>>;
  /**
   * Returns the path from the root to the collection, or an empty list if it is unknown. Matches Salt.Box's
   * get_ancestors_ids with include_self.
   */
  getBranch(id: string): Promise<readonly CollectionRecord[]>;
  /**
   * Records when a token was last used. Ignores a deleted token, or a time earlier than the recorded one. Neither the
   * clock nor the token's tick changes.
   */
  recordTokenUse(id: string, atMs: number): Promise<void>;
  /** Reads the text that says which installation the store belongs to. Copies and backups include it. */
  readInstallationMark(): Promise<string | undefined>;
  /** Replaces that text without advancing the clock. Returns false if it is no longer `from`. */
  swapInstallationMark(swap: InstallationMarkSwap): Promise<boolean>;
  /** Stores evidence about minions, without advancing the clock. */
  recordMinionEvidence(evidence: MinionEvidence): Promise<void>;
  findSavedResponse(
    scope: string,
  ): Promise<{ fingerprint: string; response: Value; tick: number } | undefined>;
  /** Returns the oldest `limit` rows. */
  readOutbox(limit: number): Promise<readonly OutboxRow[]>;
  /** Deletes rows up to and including this position, provided that the lease's fence is still current. */
  dropOutbox(upTo: { tick: number; index: number }, lease: { name: string; fence: number }): Promise<void>;
  /**
   * Takes or renews a lease for `ttlMs`. Returns undefined while another holder has it. An abandoned lease is free at
   * most `ttlMs` after the first attempt, even if the system clock changes. A new holder gets a higher fence.
   */
  acquireLease(name: string, holder: string, ttlMs: number): Promise<StoredLease | undefined>;
  releaseLease(name: string, holder: string): Promise<void>;
  /** Reads a lease without taking it. It may have expired. */
  getLease(name: string): Promise<StoredLease | undefined>;
  /** Lists the database's servers as this process sees them. Stores without a server omit this method. */
  listMembers?(): DatabaseServerStatus[];
  /**
   * Returns the database server's disk space, or undefined if the server does not report it. Stores without a server
   * omit this method.
   */
  readDiskSpace?(): Promise<{ freeBytes: number; totalBytes: number } | undefined>;
  /** The file that holds the estate. Stores with a server have none. */
  file?: NeededFile;
}
