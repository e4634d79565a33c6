import { createHash } from 'node:crypto';
import type { BulkRecord } from '@colonnade/contracts';
import { stringifyCanonical } from '@colonnade/value';

export type ExportDigest = { add(record: BulkRecord): void; finish(): string };

/**
 * Tells an export from an edited copy. It covers only what the guess for secrets reads, the pillars' names and readable
 * values, and is the same in both formats. Anyone can compute it, so it must never grant a permission.
 */
export function createExportDigest(): ExportDigest {
  const hash = createHash('sha256');
  return {
    add(record) {
      if (record.kind !== 'pillar') return;
      const readable = record.outline ?? (record.is_secret ? null : record.value);
      hash.update(stringifyCanonical([record.name, readable ?? null]));
    },
    finish: () => hash.digest('hex'),
  };
}
