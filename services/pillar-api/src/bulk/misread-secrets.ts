import { type BulkRecord, ColonnadeError, getLookupName } from '@colonnade/contracts';
import { findMisreadSecret } from '@colonnade/value';
import { isInSecret } from '@colonnade/value/outline';
import type { RecordParseFindings } from './read-records.ts';

/** @throws ColonnadeError `value_invalid` if YAML has truncated or respelled a secret in the record */
export function assertSecretsReadAsWritten(record: BulkRecord, findings: RecordParseFindings): void {
  if (record.kind !== 'pillar') return;
  const isLookup = getLookupName(record.name) !== undefined;
  const misread = findMisreadSecret(findings, (path) => {
    // In a list of records, the path begins with an index.
    const [field, ...steps] = typeof path[0] === 'number' ? path.slice(1) : path;
    if (field === 'value') return isLookup || record.is_secret === true;
    return field === 'outline' && isInSecret(record.outline ?? null, steps, isLookup);
  });
  if (misread !== undefined)
    throw new ColonnadeError('value_invalid', `line ${misread.line}: ${misread.reason}`);
}
