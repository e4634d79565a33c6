// An export brings back what was stored, so its values aren't refused as likely secrets. Only its last record shows
// whether it was edited, so the refusals wait until then.
import type { BulkRecord, ColonnadeError } from '@colonnade/contracts';
import type { Clock } from '@colonnade/estate-store';
import type { PillarRecordChange } from '../estate/pipeline-types.ts';
import { findLikelySecretRefusal } from '../pipeline/checks/likely-secrets.ts';
import { createExportDigest, type ExportDigest } from './export-digest.ts';

type ExportMarker = Extract<BulkRecord, { kind: 'estate' }>;
type Refusal = { line: number; error: ColonnadeError };
type OpenExport = {
  digest: ExportDigest;
  refusals: Refusal[];
  /** Set if the export was taken from this estate. */
  ticks: { exported: number; current: number } | undefined;
};

export type ImportSecretGuess = {
  /** Takes the next record, as the file has it. */
  read(record: BulkRecord): void;
  /**
   * Checks the change that the last record makes.
   * @throws ColonnadeError `unprocessable`, unless an export may be bringing the value back
   */
  check(line: number, change: PillarRecordChange): void;
  /** Takes an export's first or last record. @returns the refusals that were waiting, if the export was edited */
  mark(marker: ExportMarker, clock: Clock): Refusal[];
};

/** A report shows fewer rows and problems than this. */
const MAX_WAITING_REFUSALS = 1000;

export function createImportSecretGuess(notSecret: readonly string[]): ImportSecretGuess {
  let openExport: OpenExport | undefined;
  let isMarkedPlain = false;
  return {
    read(record) {
      openExport?.digest.add(record);
      isMarkedPlain = record.kind === 'pillar' && record.is_secret === false;
    },
    check(line, change) {
      const error = isMarkedPlain ? undefined : findLikelySecretRefusal('import', change, notSecret)?.error;
      if (error === undefined) return;
      if (openExport === undefined || isUnchangedSince(openExport, change)) throw error;
      if (openExport.refusals.length < MAX_WAITING_REFUSALS) openExport.refusals.push({ line, error });
    },
    mark({ records, digest, clock: exported, incarnation }, clock) {
      const ended = openExport;
      const isOwn = incarnation === clock.incarnation && exported !== undefined;
      const ticks = isOwn ? { exported, current: clock.tick } : undefined;
      openExport = records === undefined ? { digest: createExportDigest(), refusals: [], ticks } : undefined;
      if (ended === undefined || digest === undefined) return [];
      return ended.digest.showsEditSince(digest) ? ended.refusals : [];
    },
  };
}

/** A pillar that is still as it was exported can only be changed by an edit. That needs no digest, which is optional. */
function isUnchangedSince({ ticks }: OpenExport, { before }: PillarRecordChange): boolean {
  if (ticks === undefined) return false;
  const changedTick = before !== undefined && 'tick' in before ? Number(before.tick) : ticks.current;
  return changedTick <= ticks.exported;
}
