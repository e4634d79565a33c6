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
  // An exported record keeps its ciphertext in `value`, and stays visible if it was.
  if (record.value !== undefined && record.outline !== undefined)
    return {
      ...record,
      ...(record.hidden && toLookupSecretContent(record.name, stored, { ...record, value: undefined })),
    };
  const content = toLookupSecretContent(record.name, stored, record);
  return content === undefined ? record : { ...record, ...content, value: undefined, is_secret: undefined };
}
