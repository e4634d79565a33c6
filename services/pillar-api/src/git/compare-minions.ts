import { isServiceMember } from '@colonnade/contracts';
import { getExplicitCollections } from '@colonnade/estate-store';
import { planRecord } from '../bulk/plan.ts';
import { formatMinionKey } from '../minions/reach.ts';
import { createNeedsWholeEstateError, type DesiredCollections } from './compare-collections.ts';
import {
  type ComparisonContext,
  createInvalidFileError,
  createNotOwnedError,
  tryCompareRecord,
} from './comparison.ts';
import type { FileRecordByKind } from './file-form.ts';
import { toMinionScope } from './owned-estate.ts';
import { createOwnershipCheck } from './ownership.ts';
import type { RecordWithLine } from './read-files.ts';

type File = FileRecordByKind<'minion'>;

/** Plans explicit memberships. An owned minion without a file has none. */
export async function compareMinionMemberships(
  comparison: ComparisonContext,
  files: readonly RecordWithLine<File>[],
  tree: DesiredCollections,
) {
  const { estate, planning } = comparison;
  const isOwned = createOwnershipCheck(estate.owns, tree.values());
  const joinForeignIds = (ids: readonly string[]) =>
    ids.filter((id) => tree.has(id) && !isOwned({ kind: 'collection', id })).join();
  const keysInFiles = new Set(files.map(({ record }) => formatMinionKey(record)));
  const minionsWithoutFile = [...estate.minions.values()]
    .filter(
      (minion) => !keysInFiles.has(formatMinionKey(minion)) && getExplicitCollections(minion).length > 0,
    )
    .map(({ master, id }) => ({
      line: undefined,
      record: { kind: 'minion', master, id, collections: [] } as File,
    }));
  for (const { line, record } of [...files, ...minionsWithoutFile]) {
    const scope = toMinionScope(record);
    const existing = estate.minions.get(formatMinionKey(record));
    const before = existing && [...getExplicitCollections(existing)];
    const { collections: after } = record;
    await tryCompareRecord(comparison, { line, scope }, async () => {
      if (!isOwned(scope)) throw createNotOwnedError();
      const missing = after.find((id) => !tree.has(id));
      if (missing !== undefined)
        throw createInvalidFileError(`collections: no file defines the collection ${missing}`);
      if (before?.join() === after.join()) return;
      if (!isServiceMember(record) && !estate.masters.has(record.master))
        throw createInvalidFileError('there is no such master; "colonnade master create" creates one');
      if (new Set(after).size < after.length)
        throw createInvalidFileError('collections: a collection is listed twice');
      // A team's minions may also join the collections that it uses, which the pipeline decides.
      if (!estate.isForTeam && joinForeignIds(before ?? []) !== joinForeignIds(after))
        throw createNeedsWholeEstateError(
          estate,
          'collections: changing memberships in collections outside the repository',
        );
      const planned = await planRecord(planning, record);
      if (planned.change !== undefined) planning.lookup.recordChange(planned.change);
      comparison.differences.push({ scope, line, planned, before, after });
    });
  }
}
