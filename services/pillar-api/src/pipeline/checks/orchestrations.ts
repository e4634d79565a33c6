import { type CollectionRule, collectionEnv } from '@colonnade/contracts';
import type { CollectionRecord, PillarRecord } from '@colonnade/estate-store';
import { BASE_ENV, matchesRule } from '@colonnade/merge';
import { parseValue } from '@colonnade/value';
import { hasOutlines } from '../../effects/reference-cache.ts';
import { batchKeys } from '../../estate/key-batches.ts';
import { filterChangesByKind } from '../../estate/pipeline-types.ts';
import { listPerMinionRecipes } from '../../generated-values/slots.ts';
import type { ChangeCheck } from './check.ts';

type Collections = ReadonlyMap<
  string,
  Pick<CollectionRecord, 'id' | 'owner' | 'parentId' | 'rule'> | undefined
>;

/** Stands for the ID under which a master asks for its own pillar, which is its hostname followed by `_master`. */
const RUNNER_ID = '_master';

export const orchestrationCheck: ChangeCheck = {
  name: 'orchestrations',
  finds: 'a recipe with `per: minion` that reaches orchestrations',
  reads: 'minions',
  async run({ store }, { records }) {
    const pillars = filterChangesByKind(records, 'pillar');
    const written = pillars.flatMap(({ before, after }) =>
      after && hasRecipe(after) && !(before?.pillarenv === after.pillarenv && hasRecipe(before)) ? after : [],
    );
    const changes = filterChangesByKind(records, 'collection').filter(
      ({ before, after }) => before?.rule !== after?.rule || (before && before.parentId !== after?.parentId),
    );
    if (written.length === 0 && (changes.length === 0 || !(await hasOutlines(store)))) return [];

    const masters = (await store.listMasters()).map(({ id }) => id);
    const previous: Collections = new Map(
      (await store.listCollections()).map((record) => [record.id, record]),
    );
    const current = new Map(previous);
    for (const { id, after } of filterChangesByKind(records, 'collection')) current.set(id, after);
    const scopes = listRunnerScopes(current, masters);
    const reached = written.filter(({ pillarenv }) => scopes.has(pillarenv));
    const replacedPids = new Set(pillars.map(({ before }) => before?.pid));
    await using view = await store.openView();
    for await (const pillarenv of batchKeys(scopes.difference(listRunnerScopes(previous, masters)))) {
      const stored = await view.pickPillars({ pillarenv, hasOutline: true });
      reached.push(...stored.filter((pillar) => !replacedPids.has(pillar.pid) && hasRecipe(pillar)));
    }
    return [...new Set(reached.map(({ pillarenv }) => pillarenv))].map((scope) => ({
      detail: `a recipe with per: minion in ${scope} makes orchestrations fail, because only registered minions get a value. If you run orchestrations, move the recipe to a narrower collection, or register the master's own ID, such as salt_master`,
    }));
  },
};

function hasRecipe(pillar: Pick<PillarRecord, 'value'>): boolean {
  return listPerMinionRecipes(pillar).length > 0;
}

function listRunnerScopes(collections: Collections, masters: readonly string[]): Set<string> {
  const ids = new Set<string>();
  for (const [id, collection] of collections) {
    if (collection?.rule === undefined) continue;
    const rule = parseValue(collection.rule) as CollectionRule;
    if (masters.some((master) => matchesRule(rule, { master, id: RUNNER_ID, facts: undefined }))) ids.add(id);
  }
  // The loop also visits the parents that it adds.
  for (const id of ids) ids.add(collections.get(id)?.parentId ?? id);
  return new Set([BASE_ENV, ...Array.from(ids, (id) => collectionEnv(id, collections.get(id)?.owner))]);
}
