import type { CollectionRecord, MasterRecord, MinionRecord, SchemaRecord } from './records.ts';

/** The records that have a history beside pillars, by their tables. */
export type Remembered = {
  minions: MinionRecord;
  collections: CollectionRecord;
  masters: Omit<MasterRecord, 'tokenIds'>;
  schemas: SchemaRecord;
};

/** A record as it was or is. */
export type State<R> = {
  record: R;
  /** Undefined: it is the present one. */
  end: { tick: number; by: string; atMs: number; isDeleted: boolean } | undefined;
};

/** No key holds a control character, so no prefix begins with another. */
export function formerPrefix(table: keyof Remembered, key: string): string {
  return `${table}:${key}\n`;
}

/** A tick as text that sorts like the number. */
export function tickKey(tick: number): string {
  return String(tick).padStart(16, '0');
}
