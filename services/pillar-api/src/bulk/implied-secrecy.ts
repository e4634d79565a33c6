import { getLookupName } from '@colonnade/contracts';
import type { Actor } from '../estate/pipeline-types.ts';
import { resolveTarget } from '../estate/target.ts';
import { toLookupSecretContent } from '../secrets/lookup-secret.ts';
import type { ImportRecord, PlanningContext } from './planned-record.ts';

/**
 * Makes an imported lookup secret hidden and encrypted. For a caller who asks for the guess, `is_secret: false` only
 * answers the guess, so it is dropped before it could make a stored secret field plain.
 * @throws ColonnadeError if the record's target or value is invalid
 */
export async function withImpliedSecrecy(
  { store, lookup, principal }: PlanningContext,
  { notSecret }: Actor,
  sent: ImportRecord<'pillar'>,
): Promise<ImportRecord<'pillar'>> {
  const record =
    notSecret !== undefined && sent.is_secret === false ? { ...sent, is_secret: undefined } : sent;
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
