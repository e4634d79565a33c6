import { getLookupName } from '@colonnade/contracts';
import { resolveTarget } from '../estate/target.ts';
import { toLookupSecretContent } from '../secrets/lookup-secret.ts';
import type { ImportRecord, PlanningContext } from './planned-record.ts';

/**
 * Makes an imported lookup secret hidden and encrypted.
 * @throws ColonnadeError if the record's target or value is invalid
 */
export async function withImpliedSecrecy(
  { store, lookup, principal }: PlanningContext,
  record: ImportRecord<'pillar'>,
): Promise<ImportRecord<'pillar'>> {
  if (getLookupName(record.name) === undefined) return record;
  const { tgtType, tgtId, pillarenv } = await resolveTarget(lookup, record, record.user ?? principal.sub);
  const stored = await store.findPillar(tgtType, tgtId, record.name, pillarenv);
  // An import never unhides a lookup secret, even if it is an export that says so.
  const sent = { ...record, hidden: record.hidden || undefined };
  // An exported record keeps its ciphertext in `value`.
  if (record.value !== undefined && record.outline !== undefined)
    return { ...record, ...toLookupSecretContent(record.name, stored, { ...sent, value: undefined }) };
  const content = toLookupSecretContent(record.name, stored, sent);
  return content === undefined ? record : { ...record, ...content, value: undefined, is_secret: undefined };
}
