// Previews changes to memberships, by reading the pipeline's outcome.
import type { CollectionRule, Rights, RulePreview } from '@colonnade/contracts';
import { getExplicitCollections, type MinionRecord } from '@colonnade/estate-store';
import { describeUndecidedMembership, findUndecidedMemberships } from '@colonnade/merge';
import { indexCollections } from '../../estate/collection-index.ts';
import type { Estate } from '../../estate/estate.ts';
import { filterChangesByKind, type RecordChange } from '../../estate/pipeline-types.ts';
import { previewWithWarnings } from '../../estate/preview-warnings.ts';
import { formatMinionKey } from '../reach.ts';
import { AUTO_REGISTRATION_AUTHOR } from '../register-minion.ts';
import { warnIfOutsideExportedCollections } from '../unplaced.ts';
import { serializeRule } from './rule.ts';

const MAX_LISTED_MINIONS = 100;

/**
 * Lists the registered minions that a collection's rule matches, and those that would join or leave. Pass null for no
 * rule.
 */
export async function previewRule(
  estate: Estate,
  author: string,
  id: string,
  rule: CollectionRule | null,
): Promise<RulePreview> {
  const { outcome, warnings } = await previewWithWarnings(estate, author, {
    door: 'rule',
    mutations: [{ kind: 'collection.rule', id, expect: undefined, rule: serializeRule(rule) ?? undefined }],
    showsMatches: true,
  });
  const { matches = [] } = outcome;
  const sample = (shouldInclude: (match: (typeof matches)[number]) => boolean | undefined) => {
    const selected = matches.filter(shouldInclude);
    return {
      count: selected.length,
      minions: selected.slice(0, MAX_LISTED_MINIONS).map(({ minion }) => formatMinionKey(minion)),
    };
  };
  return {
    matching: sample(({ held }) => held.includes(id)),
    joining: sample(
      ({ minion, collections }) => collections.includes(id) && !minion.collections.includes(id),
    ),
    leaving: sample(({ minion, collections }) => minion.byRule?.includes(id) && !collections.includes(id)),
    ...(warnings.length > 0 && { warnings }),
  };
}

/**
 * Returns a minion as a `PUT` would leave it, whether or not it is registered, and the warnings about that write.
 * @param desiredCollections its explicit memberships, or undefined to keep the current ones
 * @param viewer the team that is shown the warnings
 */
export async function previewMemberships(
  estate: Estate,
  author: string,
  { master, minion_id: id }: { master: string; minion_id: string },
  desiredCollections: readonly string[] | undefined,
  viewer?: Rights,
): Promise<{ minion: MinionRecord; warnings: string[]; records: readonly RecordChange[] }> {
  const before = await estate.store.getMinion(master, id);
  const explicitCollections = before === undefined ? [] : getExplicitCollections(before);
  const record = {
    master,
    id,
    collections: desiredCollections ?? explicitCollections,
    registeredBy: before?.registeredBy ?? author,
  };
  const { outcome, warnings } = await previewWithWarnings(estate, author, {
    door: 'membership',
    mutations: [{ kind: 'minion.put', expect: before?.tick ?? 'absent', record }],
    showsEffects: true,
    viewer,
  });
  // Saving a new minion unchanged confirms that it needs no other collections.
  if (
    !before ||
    (before.registeredBy === AUTO_REGISTRATION_AUTHOR &&
      record.collections.join() !== explicitCollections.join())
  )
    warnings.push(...((await warnIfOutsideExportedCollections(estate.store, record)).warnings ?? []));
  const [change] = filterChangesByKind(outcome.records, 'minion');
  const minion = change?.after as MinionRecord;
  const { collections } = indexCollections(await estate.store.listCollections());
  for (const membership of findUndecidedMemberships(minion, collections, () => change?.facts))
    warnings.push(`its pillar would fail: ${describeUndecidedMembership(membership, 'this minion')}`);
  return { minion, warnings, records: outcome.records };
}
