import { type BulkRecord, ColonnadeError, decodeTree, LIMITS, zBulkRecord } from '@colonnade/contracts';
import { orderedText, type Value } from '@colonnade/value';

/** A document of Salt.Box, as people find it again: `id` is its `_id`, or the name of a master. */
export type Origin = { kind: BulkRecord['kind']; id: string; name: string };

/**
 * Why a document is not imported.
 * - `unused`: no minion needs it, so nobody is asked.
 * - `kept`: the estate's secret in its place was written later.
 * - `misfit`: only `--leave-out` lets the others go on.
 * - `unreadable`: a secret that does not decrypt. Nothing is adopted.
 */
export type Verdict = 'unused' | 'kept' | 'misfit' | 'unreadable';
export type Finding = Origin & { verdict: Verdict; why: string };

/** A line of the import. It may hold a plain secret. */
export type Entry = Origin & { line: string };

/** What becomes of each document. */
export type Ledger = {
  entries: Entry[];
  findings: Finding[];
  warnings: Set<string>;
  /** Adds the record to the import, unless it is a misfit. @returns whether it was added */
  admit(origin: Origin, fields: Readonly<Record<string, Value>>): boolean;
  omit(origin: Origin, verdict: Verdict, why: string): void;
};

/** @param refused what pillar-api has refused in a dry run */
export function createLedger(refused: readonly (Origin & { why: string })[]): Ledger {
  const keyOf = ({ kind, id }: Origin) => `${kind} ${id}`;
  const reasons = new Map(refused.map((one) => [keyOf(one), one.why]));
  const ledger: Ledger = {
    entries: [],
    findings: [],
    warnings: new Set(),
    admit(origin, fields) {
      const record = { kind: origin.kind, ...fields };
      const line = orderedText(record);
      const why = reasons.get(keyOf(origin)) ?? findFault(record, line);
      if (why === undefined) ledger.entries.push({ ...origin, line });
      else ledger.omit(origin, 'misfit', why);
      return why === undefined;
    },
    omit: (origin, verdict, why) => void ledger.findings.push({ ...origin, verdict, why }),
  };
  return ledger;
}

/** pillar-api checks this too. But it names only a hundred faults, and stops at a record that is too large. */
function findFault(record: Value, line: string): string | undefined {
  if (Buffer.byteLength(line) > LIMITS.importRecordBytes)
    return `it has more than ${LIMITS.importRecordBytes} bytes`;
  try {
    decodeTree(zBulkRecord, record);
    return undefined;
  } catch (thrown) {
    if (!(thrown instanceof ColonnadeError)) throw thrown;
    return thrown.message;
  }
}
