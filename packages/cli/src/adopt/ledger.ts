import { type BulkRecord, ColonnadeError, decodeTree, LIMITS, zBulkRecord } from '@colonnade/contracts';
import { stringifyOrdered, type Value } from '@colonnade/value';

/** Identifies a Salt.Box document so that the user can find it. `id` is its `_id`, or the name of a master. */
export type SaltBoxDocumentRef = { kind: BulkRecord['kind']; id: string; name: string };

/**
 * Why a document is not imported.
 * - `unused`: no minion needs it, so it is skipped without asking.
 * - `kept`: the estate has a newer secret in its place.
 * - `misfit`: it blocks the adoption unless `--leave-out` is given.
 * - `unreadable`: it is a secret that does not decrypt, so nothing is adopted.
 */
export type OmissionVerdict = 'unused' | 'kept' | 'misfit' | 'unreadable';
export type OmittedDocument = SaltBoxDocumentRef & { verdict: OmissionVerdict; why: string };

/** One line of the import, which may contain a plaintext secret. */
export type ImportEntry = SaltBoxDocumentRef & { line: string };

/** Records whether each document is imported or left out, and why. */
export type AdoptionLedger = {
  entries: ImportEntry[];
  findings: OmittedDocument[];
  warnings: Set<string>;
  /** Adds the record to the import, unless it is a misfit. @returns whether it was added */
  admit(origin: SaltBoxDocumentRef, fields: Readonly<Record<string, Value>>): boolean;
  omit(origin: SaltBoxDocumentRef, verdict: OmissionVerdict, why: string): void;
};

/** @param refused the records that pillar-api refused in a dry run */
export function createAdoptionLedger(
  refused: readonly (SaltBoxDocumentRef & { why: string })[],
): AdoptionLedger {
  const toOriginKey = ({ kind, id }: SaltBoxDocumentRef) => `${kind} ${id}`;
  const reasons = new Map(refused.map((refusal) => [toOriginKey(refusal), refusal.why]));
  const ledger: AdoptionLedger = {
    entries: [],
    findings: [],
    warnings: new Set(),
    admit(origin, fields) {
      const record = { kind: origin.kind, ...fields };
      const line = stringifyOrdered(record);
      const reason = reasons.get(toOriginKey(origin)) ?? findRecordError(record, line);
      if (reason === undefined) ledger.entries.push({ ...origin, line });
      else ledger.omit(origin, 'misfit', reason);
      return reason === undefined;
    },
    omit: (origin, verdict, why) => void ledger.findings.push({ ...origin, verdict, why }),
  };
  return ledger;
}

/**
 * Validates a record locally. pillar-api runs the same checks, but it reports only 100 errors and stops at the first
 * oversized record.
 */
function findRecordError(record: Value, line: string): string | undefined {
  if (Buffer.byteLength(line) > LIMITS.importRecordBytes)
    return `it is larger than ${LIMITS.importRecordBytes} bytes`;
  try {
    decodeTree(zBulkRecord, record);
    return undefined;
  } catch (error) {
    if (!(error instanceof ColonnadeError)) throw error;
    return error.message;
  }
}
