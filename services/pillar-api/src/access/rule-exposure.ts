import { type CollectionRule, formatShortList } from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import {
  assumeChosenFields,
  isInventoryField,
  listRuleFields,
  listSecretSourceNames,
  matchesRule,
} from '@colonnade/merge';
import { iterateRows } from '../estate/estate.ts';
import { holdsSecret } from './carriers.ts';

const MAX_NAMES = 5;
/** No minion has this ID, so it satisfies only the conditions that almost every ID does. */
const STRANGER = { master: '', id: '\0', facts: undefined };

/**
 * Warns that any host could join a collection by changing its grains, and names the secrets that it would get. A rule
 * that is limited to certain minion IDs gets no warning.
 */
export async function warnOfForgeableRule(
  store: Pick<EstateStore, 'getBranch' | 'listPillars'>,
  id: string,
  rule: CollectionRule | null,
): Promise<string[]> {
  if (rule === null) return [];
  const fields = listRuleFields(rule).filter(isInventoryField);
  const forged = assumeChosenFields(rule, (field) => field !== 'minion_id');
  if (fields.length === 0 || !matchesRule(forged, STRANGER)) return [];
  const filter = {
    tgtTypes: ['collection'] as const,
    tgtId: (await store.getBranch(id)).map((item) => item.id),
  };
  const names = new Set<string>();
  for await (const pillar of iterateRows((page) => store.listPillars(filter, page)))
    if (holdsSecret(pillar) || listSecretSourceNames(pillar).length > 0) names.add(pillar.name);
  const secrets =
    names.size === 0 ? '' : `, and get the secrets in ${formatShortList([...names].sort(), MAX_NAMES)}`;
  return [
    `a host could join ${id} by changing its own grains${secrets}. The rule tests ${formatShortList(fields, MAX_NAMES)}, which hosts report themselves. To limit who can join, add conditions on master and minion_id`,
  ];
}
