import { type BulkRecord, encodeOrdered, zBulkRecord } from '@colonnade/contracts';

/**
 * Encodes the records as JSON lines for the body of `POST /import`.
 * @throws ColonnadeError `internal` for a malformed record
 */
export function* toJsonLines(records: Iterable<BulkRecord>): Generator<string> {
  for (const record of records) yield `${encodeOrdered(zBulkRecord, record)}\n`;
}
