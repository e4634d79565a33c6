import type { Collection, Document } from 'mongodb';
import { getKid } from '../rules/key-use.ts';
import { readStoredValue } from './stored-value.ts';

export type IndexKeys = Record<string, 1 | -1>;

/**
 * Every query with more than one equality or list condition passes one of these indexes as a hint. If the index is
 * missing, the query then fails instead of scanning the whole collection.
 */
export const INDEX = {
  id: { _id: 1 },
  /** The unique key of a pillar, as defined by Salt.Box. */
  pillarKey: { tgt_type: 1, tgt_id: 1, name: 1, pillarenv: 1 },
  pillarPid: { pid: 1 },
  pillarEnv: { pillarenv: 1, name: 1, pid: 1 },
  pillarName: { name: 1, pid: 1 },
  version: { pid: 1, tick: 1 },
  versionEnv: { pillarenv: 1, pid: 1, tick: 1 },
  versionTick: { pillarenv: 1, tick: 1, pid: -1 },
  versionTime: { pillarenv: 1, updated_at: 1 },
  versionOutline: { has_outline: 1, pid: 1 },
  relocationTick: { tick: 1, pid: -1 },
  relocationTime: { updated_at: 1 },
  deletion: { op: 1, pid: 1, name: 1 },
  formerTick: { tick: 1 },
  pillarOutlineEnv: { pillarenv: 1, tick: 1 },
  pillarMaster: { of_master: 1, pid: 1 },
  pillarOutline: { has_outline: 1, pid: 1 },
  collectionParent: { parent_id: 1 },
  minion: { master: 1, id: 1 },
  minionCollections: { collections: 1, master: 1, id: 1 },
  minionState: { state: 1, incarnation: 1, fault: 1, master: 1, id: 1, failed_at: 1 },
  minionRejected: { is_rejected: 1, incarnation: 1, master: 1, id: 1 },
  minionRekeyed: { rekeyed_at: 1 },
  useEpoch: { epoch: 1, _id: 1 },
  useNames: { names: 1 },
  useUnchecked: { unchecked_at: 1 },
  change: { tick: 1 },
  outbox: { tick: 1, index: 1 },
  answerExpiry: { expires_at: 1 },
  writerSeen: { seen_at: 1 },
  taskTemplate: { template_id: 1, state: 1, _id: 1 },
  taskState: { state: 1, _id: 1 },
  proposalState: { state: 1, _id: 1 },
  keptKey: { key: 1 },
  keptProposal: { proposal_id: 1 },
  importRow: { import_id: 1, seq: 1 },
  importTouched: { touched_at: 1 },
  inventoryState: { accepted: 1, master: 1, id: 1 },
  sealed: { is_secret: 1, kid: 1, pid: 1, tick: 1 },
  importKid: { kid: 1 },
} as const satisfies Record<string, IndexKeys>;

/** Matches `move` and `restore`. It is a range because a partial index in MongoDB 5.0 cannot have a list. */
export const IS_RELOCATION = { op: { $gte: 'move', $lte: 'restore' } };

/** The number of documents backfilled at a time. */
export const BACKFILL_CHUNK = 500;

/** The `kid` of a secret that is not encrypted with any key. */
export const NO_KID = '';

/**
 * Backfills `kid` on secrets written before the field existed, or by another program. Purged or unencrypted values get
 * `NO_KID`.
 */
export async function backfillKids(table: Collection<Document>, queryOptions: object = {}): Promise<void> {
  for (;;) {
    const options = { ...queryOptions, hint: INDEX.sealed, limit: BACKFILL_CHUNK } as const;
    const documents = await table.find({ is_secret: true, kid: null }, options).toArray();
    const updates = documents.map((document) => {
      const kid = getKid(readStoredValue(document as Document)) ?? NO_KID;
      return { updateOne: { filter: { _id: document._id, kid: null }, update: { $set: { kid } } } };
    });
    if (updates.length > 0) await table.bulkWrite(updates, queryOptions);
    if (documents.length < BACKFILL_CHUNK) return;
  }
}
