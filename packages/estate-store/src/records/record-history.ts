import type { CollectionRecord, MasterRecord, MinionRecord, SchemaRecord } from './records.ts';

/** The records other than pillars that have a history, by table. */
export type RecordsWithHistory = {
  minions: MinionRecord;
  collections: CollectionRecord;
  masters: Omit<MasterRecord, 'tokenIds'>;
  schemas: SchemaRecord;
};

/** A past or current state of a record. */
export type RecordState<R> = {
  record: R;
  /** When and by whom this state was ended. Undefined for the current state. */
  end: { tick: number; by: string; atMs: number; isDeleted: boolean } | undefined;
  /** For a deleted collection, the `holders` of its deletion, if they were recorded. */
  holders?: readonly string[];
};

/** Keys contain no control characters, so the newline ensures that one record's prefix never matches another's. */
export function previousStatePrefix(table: keyof RecordsWithHistory, key: string): string {
  return `${table}:${key}\n`;
}

/** The ID of the note that marks a tick as an apply. */
export function toAppliedCommitNoteKey(tick: number): string {
  return `applied:${toTickKey(tick)}`;
}

/** Formats a tick as a string that sorts numerically. */
export function toTickKey(tick: number): string {
  return String(tick).padStart(16, '0');
}
