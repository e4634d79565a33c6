import { createHash } from 'node:crypto';
import type { BulkRecord } from '@colonnade/contracts';
import { stringifyCanonical } from '@colonnade/value';

export type ExportDigest = {
  add(record: BulkRecord): void;
  /** Returns the number of pillars and their checksum, as in `12-0f3a…`. */
  finish(): string;
  /** Whether pillars were added or changed. A file with fewer pillars passes, because it may only have been filtered. */
  showsEditSince(exported: string): boolean;
};

/**
 * Tells an export from an edited copy. It covers only what the guess for secrets reads, the pillars' names and readable
 * values, in any format and order. Anyone can compute it, so it must never grant a permission.
 */
export function createExportDigest(): ExportDigest {
  let count = 0;
  let sum = 0n;
  const finish = () => `${count}-${BigInt.asUintN(64, sum).toString(16)}`;
  return {
    add(record) {
      if (record.kind !== 'pillar') return;
      const readable = record.outline ?? (record.is_secret ? null : record.value);
      // Tools such as jq write 1.0 as 1, and round large integers.
      const text = JSON.stringify(JSON.parse(stringifyCanonical([record.name, readable ?? null])));
      count += 1;
      sum += createHash('sha256').update(text).digest().readBigUInt64BE();
    },
    finish,
    showsEditSince: (exported) => count >= Number.parseInt(exported, 10) && finish() !== exported,
  };
}
