import { namedCollections } from '@colonnade/estate-store';
import { planRecord } from '../bulk/plan.ts';
import { keyOf } from '../minions/reach.ts';
import { needsAll, type Tree } from './compare-collections.ts';
import { attempt, type Comparison, invalid, notOwned } from './comparison.ts';
import type { FileOf } from './file-form.ts';
import { scopeOfMinion } from './owned-estate.ts';
import { createOwnership } from './ownership.ts';
import type { Lined } from './read-files.ts';

type File = FileOf<'minion'>;

/** Plans explicit memberships. An owned minion without a file has none. */
export async function compareMinions(comparison: Comparison, files: readonly Lined<File>[], tree: Tree) {
  const { estate, planning } = comparison;
  const isOwned = createOwnership(estate.owns, tree.values());
  const joinForeignIds = (ids: readonly string[]) =>
    ids.filter((id) => tree.has(id) && !isOwned({ kind: 'collection', id })).join();
  const keysInFiles = new Set(files.map(({ record }) => keyOf(record)));
  const minionsWithoutFile = [...estate.minions.values()]
    .filter((minion) => !keysInFiles.has(keyOf(minion)) && namedCollections(minion).length > 0)
    .map(({ master, id }) => ({
      line: undefined,
      record: { kind: 'minion', master, id, collections: [] } as File,
    }));
  for (const { line, record } of [...files, ...minionsWithoutFile]) {
    const scope = scopeOfMinion(record);
    const existing = estate.minions.get(keyOf(record));
    const before = existing && [...namedCollections(existing)];
    const { collections: after } = record;
    await attempt(comparison, { line, scope }, async () => {
      if (!isOwned(scope)) throw notOwned();
      const missing = after.find((id) => !tree.has(id));
      if (missing !== undefined) throw invalid(`collections: no file defines the collection ${missing}`);
      if (before?.join() === after.join()) return;
      if (!estate.masters.has(record.master))
        throw invalid('there is no such master; "colonnade master create" creates one');
      if (new Set(after).size < after.length) throw invalid('collections: a collection is listed twice');
      if (joinForeignIds(before ?? []) !== joinForeignIds(after))
        throw needsAll('collections: changing memberships in collections outside the repository');
      const planned = await planRecord(planning, record);
      if (planned.change !== undefined) planning.lookup.note(planned.change);
      comparison.differences.push({ scope, line, planned, before, after });
    });
  }
}
