// With COMPATIBILITY=0.4, releases up to 0.7.0 kept a minion's collections next to its pillar instead of in it. Such a
// folder stays until the minion's policies are next written.
import { COLLECTIONS_PILLAR_PATH } from '@colonnade/contracts';
import { formatPolicy } from '@colonnade/policies/text';
import { orderedEntries, parseValue, toOrderedObject, type ValueObject } from '@colonnade/value';

export const COLLECTIONS_FILE = 'colonnade-collections.json';

/** Without its list, a generation would be served with memberships that no hook has accepted. */
export function mergeCollectionsFile(pillar: Buffer, collections: Buffer | undefined): Buffer | string {
  if (collections === undefined) return pillar;
  const entries = orderedEntries(parseValue(pillar) as ValueObject);
  return formatPolicy(toOrderedObject([...entries, [COLLECTIONS_PILLAR_PATH, parseValue(collections)]]));
}
