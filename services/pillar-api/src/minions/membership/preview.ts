// Previews changes to memberships, by reading the pipeline's outcome.
import type { CollectionRule, Rights, RulePreview } from '@colonnade/contracts';
import { getExplicitCollections, type MinionRecord, type Mutation } from '@colonnade/estate-store';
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

/** Without `collections`, the minion keeps its explicit memberships. */
type Placement = { master: string; minion_id: string; collections?: readonly string[] | undefined };

/**
 * Returns minions as a `PUT` would leave them, whether or not they are registered, and the warnings about those writes.
 * @param viewer the team that is shown the warnings
 */
export async function previewPlacements(
  estate: Estate,
  author: string,
  placements: readonly Placement[],
  viewer?: Rights,
  describePillar = (minion: MinionRecord) => `the pillar of ${formatMinionKey(minion)}`,
): Promise<{ minions: MinionRecord[]; warnings: string[]; records: readonly RecordChange[] }> {
  const mutations: Mutation[] = [];
  const unplacedWarnings: string[] = [];
  const stored = await estate.store.pickMinions(
    placements.map(({ master, minion_id: id }) => formatMinionKey({ master, id })),
  );
  for (const { master, minion_id: id, collections } of placements) {
    const before = stored.get(formatMinionKey({ master, id }));
    const explicitCollections = before === undefined ? [] : getExplicitCollections(before);
    const record = {
      master,
      id,
      collections: collections ?? explicitCollections,
      registeredBy: before?.registeredBy ?? author,
    };
    mutations.push({ kind: 'minion.put', expect: before?.tick ?? 'absent', record });
    // Saving a new minion unchanged confirms that it needs no other collections.
    if (
      !before ||
      (before.registeredBy === AUTO_REGISTRATION_AUTHOR &&
        record.collections.join() !== explicitCollections.join())
    )
      unplacedWarnings.push(
        ...((await warnIfOutsideExportedCollections(estate.store, record)).warnings ?? []),
      );
  }
  const { outcome, warnings } = await previewWithWarnings(estate, author, {
    door: 'membership',
    mutations,
    showsEffects: true,
    viewer,
  });
  warnings.push(...unplacedWarnings);
  const { collections } = indexCollections(await estate.store.listCollections());
  const minions = filterChangesByKind(outcome.records, 'minion').map(({ after, facts }) => {
    const minion = after as MinionRecord;
    const pillar = describePillar(minion);
    for (const membership of findUndecidedMemberships(minion, collections, () => facts))
      warnings.push(`${pillar} would fail: ${describeUndecidedMembership(membership, 'this minion')}`);
    return minion;
  });
  return { minions, warnings, records: outcome.records };
}

/** Like `previewPlacements`, for one minion. */
export async function previewMemberships(
  estate: Estate,
  author: string,
  { master, minion_id }: Placement,
  collections: Placement['collections'],
  viewer?: Rights,
): Promise<{ minion: MinionRecord; warnings: string[]; records: readonly RecordChange[] }> {
  const { minions, ...rest } = await previewPlacements(
    estate,
    author,
    [{ master, minion_id, collections }],
    viewer,
    () => 'its pillar',
  );
  return { minion: minions[0] as MinionRecord, ...rest };
}
