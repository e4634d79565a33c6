import type { TgtType } from '@colonnade/contracts';
import type { Value } from '@colonnade/value';
import type { WriteBatch, WriteResult } from './mutations/batch.ts';
import type { BulkStore } from './port-bulk.ts';
import type { HistoryStore } from './port-history.ts';
import type { KeyStore } from './port-keys.ts';
import type { RecordReads } from './reads/records.ts';
import type { PillarRecord } from './records/pillars.ts';
import type {
  CollectionRecord,
  InventoryRecord,
  MasterRecord,
  MinionRecord,
  TaskRecord,
} from './records/records.ts';
import type { ChangeKey, Clock, Lease, OutboxRow } from './records/traces.ts';
import type { Page, PageAsk } from './rules/page.ts';

/**
 * The port of the estate. One writer (pillar-api), any number of readers (pillar-merger). Every write is a batch of
 * mutations in one transaction, which raises the clock by one and leaves history rows, change keys and outbox rows
 * behind.
 */

export type EstateQuery = {
  /** Changes after this tick are reported; undefined: all is unknown. */
  since: Clock | undefined;
  /** pillarenvs whose pillars are wanted whole. */
  scopes: readonly string[];
  collections: boolean;
  masters: readonly string[];
  minions: readonly { master: string; id: string }[];
  tasks?: readonly string[];
  /** As `master/id`. A change of an inventory files no key, so it is known only at the snapshot's own clock. */
  inventories?: readonly string[];
};

/** One consistent snapshot: the clock, what changed since, and the rows asked for, all from the same moment. */
export type EstateSnapshot = {
  clock: Clock;
  /** `all`: too much changed, the list was trimmed, or the incarnation is another. */
  changed: readonly ChangeKey[] | 'all';
  scopes: ReadonlyMap<string, readonly PillarRecord[]>;
  collections: readonly CollectionRecord[] | undefined;
  masters: ReadonlyMap<string, MasterRecord | undefined>;
  /** By `${master}/${id}`. */
  minions: ReadonlyMap<string, MinionRecord | undefined>;
  tasks: ReadonlyMap<string, TaskRecord | undefined>;
  /** Missing unless the query asks for some. */
  inventories?: ReadonlyMap<string, InventoryRecord | undefined>;
};

export type PillarFilter = {
  tgtTypes: readonly TgtType[];
  tgtId?: string;
  pillarenv?: string;
  name?: string;
  /** Those of the minions of this master. */
  master?: string;
};

/** Read only: all that pillar-merger gets. */
export interface EstateReader extends AsyncDisposable {
  /** Reads one snapshot. Throws `unavailable` when the store cannot answer. */
  snapshot(query: EstateQuery): Promise<EstateSnapshot>;
  /** Every master: the mergers read one Redis stream for each. */
  listMasters(): Promise<readonly MasterRecord[]>;
  /** Rejects with `unavailable` when the store cannot answer. */
  ping(): Promise<void>;
}

/** All of it: only pillar-api holds one. */
export interface EstateStore extends EstateReader, RecordReads, BulkStore, HistoryStore, KeyStore {
  /** One transaction, one tick. Refused whole: already_exists, precondition_failed, not_found, conflict, bad_request … */
  write(batch: WriteBatch): Promise<WriteResult>;
  getPillar(pid: string): Promise<PillarRecord | undefined>;
  findPillar(
    tgtType: TgtType,
    tgtId: string,
    name: string,
    pillarenv: string,
  ): Promise<PillarRecord | undefined>;
  listPillars(filter: PillarFilter, page: PageAsk): Promise<Page<PillarRecord>>;
  /** The pillars with outlines, in the order of their pids. Minions' own generated values are left out. */
  listOutlines(page: PageAsk): Promise<Page<PillarRecord>>;
  /** Root first, the collection itself last (Salt.Box: get_ancestors_ids with include_self); empty when unknown. */
  getBranch(id: string): Promise<readonly CollectionRecord[]>;
  /**
   * Notes when a token was last used. An earlier time than the noted one is ignored, and so is a deleted token. This is
   * no change of the estate: the clock and the token's tick stay.
   */
  noteTokenUse(id: string, atMs: number): Promise<void>;
  findIdempotent(scope: string): Promise<{ fingerprint: string; response: Value; tick: number } | undefined>;
  /** Oldest first, at most `limit`. */
  readOutbox(limit: number): Promise<readonly OutboxRow[]>;
  /** Drops rows up to and with this position, only while the fence is the lease's newest. */
  dropOutbox(upTo: { tick: number; index: number }, lease: { name: string; fence: number }): Promise<void>;
  /**
   * Takes or renews a lease for ttlMs. It gives undefined while another holder has it, which lasts at most ttlMs from
   * the first try, whatever the clock says. A new holder gets a higher fence.
   */
  acquireLease(name: string, holder: string, ttlMs: number): Promise<Lease | undefined>;
  releaseLease(name: string, holder: string): Promise<void>;
  /** The disk of the store's server. Undefined if the server does not tell it. A store without a server lacks this. */
  readDisk?(): Promise<{ freeBytes: number; totalBytes: number } | undefined>;
}
