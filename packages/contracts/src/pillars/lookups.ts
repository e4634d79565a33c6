import { getLookupName } from './lookup-names.ts';
import type { PillarRecord } from './records.ts';
import { readOutline } from './stored-outline.ts';

/** On the audit record of a lookup: the name that the tree asked for. */
export const LOOKUP_ANNOTATION = 'colonnade/secret';

/** Whether a pillar tree can look this pillar up. A visible pillar is an ordinary one, whatever its name. */
export function isLookupSecret(pillar: Pick<PillarRecord, 'name' | 'value' | 'isSecret'>): boolean {
  const { name, value, isSecret } = pillar;
  return isSecret && getLookupName(name) !== undefined && readOutline(value)?.hidden === true;
}
