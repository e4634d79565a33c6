import { LIMITS } from '@colonnade/contracts';
import { type CollectionRecord, type EstateStore, requireAllFields } from '@colonnade/estate-store';
import { planRecord } from '../bulk/plan.ts';
import { PLANNED_TICK, toRecordChange } from '../bulk/planned-record.ts';
import { iterateRows } from '../estate/estate.ts';
import { parseRule, serializeRule } from '../minions/membership/rule.ts';
import { formatMinionKey } from '../minions/reach.ts';
import {
  type ComparisonContext,
  createInvalidFileError,
  createNotOwnedError,
  tryCompareRecord,
} from './comparison.ts';
import { type FileRecordByKind, toComparableCollectionValue } from './file-form.ts';
import type { OwnedEstate } from './owned-estate.ts';
import {
  buildParentMap,
  getCollectionBranch,
  listOwnedIds,
  ownsWholeEstate,
  type ParentMap,
} from './ownership.ts';
import type { RecordWithLine } from './read-files.ts';

type File = FileRecordByKind<'collection'>;
/** The collections in the files, plus those that the repository does not own. */
export type DesiredCollections = ReadonlyMap<string, CollectionRecord>;

/**
 * Plans new and changed collections, parents first.
 * @param owner the owner of new trees
 * @returns the collections as they will be after the apply
 */
export async function compareCollections(
  comparison: ComparisonContext,
  files: readonly RecordWithLine<File>[],
  owner: string,
): Promise<DesiredCollections> {
  const { estate } = comparison;
  const tree = new Map([...estate.collections].filter(([id]) => !estate.isOwned({ kind: 'collection', id })));
  const parents = buildParentMap(tree.values());
  for (const { record } of files) parents.set(record.id, record.parent);
  const levels = new Map(
    files.map(({ record }) => [record.id, getCollectionBranch(parents, record.id).length]),
  );
  const getLevel = ({ record }: RecordWithLine<File>) => levels.get(record.id) ?? 0;
  for (const { line, record: file } of files.toSorted((a, b) => getLevel(a) - getLevel(b))) {
    const scope = { kind: 'collection', id: file.id } as const;
    const existing = estate.collections.get(file.id);
    const record = estate.isForTeam ? withStoredRule(file, existing) : file;
    const renamedFrom = estate.collections.get(comparison.moves.collections.get(record.id) ?? '');
    const next = toCollectionRecord(
      record,
      (existing ?? tree.get(record.parent ?? '') ?? renamedFrom)?.owner ?? owner,
    );
    // Add the collection even if it is rejected, so that one mistake doesn't cascade into later records.
    if (existing === undefined || estate.isOwned(scope)) tree.set(record.id, next);
    await tryCompareRecord(comparison, { line, scope }, async () => {
      checkParent(parents, next);
      checkOwned(comparison, existing, next, getCollectionBranch(parents, record.id));
      if (existing !== undefined && next.owner !== (tree.get(record.parent ?? '')?.owner ?? next.owner))
        throw createInvalidFileError('parent: a collection cannot move into the tree of another owner');
      const { id, name, parent: parent_id, rule = null } = record;
      const importRecord = { kind: 'collection', id, name, parent_id, owner: next.owner, rule } as const;
      const planned = await planRecord(comparison.planning, importRecord);
      if (existing === undefined) comparison.created.set(id, next);
      if (planned.change !== undefined)
        comparison.differences.push({
          scope,
          line,
          planned,
          before: existing && toComparableCollectionValue(existing),
          after: toComparableCollectionValue(next),
        });
    });
    comparison.planning.lookup.recordChange({ kind: 'collection.put', expect: undefined, record: next });
  }
  return tree;
}

/** A team's files don't have the rules, so they keep the stored ones. */
function withStoredRule(file: File, existing: CollectionRecord | undefined): File {
  return file.rule === undefined && existing?.rule !== undefined
    ? { ...file, rule: parseRule(existing.rule) }
    : file;
}

function toCollectionRecord({ id, name, parent, rule }: File, owner: string): CollectionRecord {
  const ruleField = rule === undefined ? {} : { rule: serializeRule(rule) };
  return requireAllFields('collection.put', {
    id,
    name,
    parentId: parent,
    owner,
    tick: PLANNED_TICK,
    ...ruleField,
  });
}

function checkParent(parents: ParentMap, { id, parentId }: CollectionRecord): void {
  if (parentId !== undefined && !parents.has(parentId))
    throw createInvalidFileError(`parent: no file defines the collection ${parentId}`);
  const branch = getCollectionBranch(parents, id);
  if (new Set(branch).size < branch.length) throw createInvalidFileError('parent: the parents form a cycle');
  if (branch.length > LIMITS.collectionDepth)
    throw createInvalidFileError(`parent: a tree can have at most ${LIMITS.collectionDepth} levels`);
}

/**
 * Rejects a change that reaches outside the repository. An outside parent would pass its secrets to the members, and a
 * rule can select any minion.
 */
function checkOwned(
  { estate }: ComparisonContext,
  existing: CollectionRecord | undefined,
  next: CollectionRecord,
  [id = '', ...ancestors]: readonly string[],
): void {
  if (ownsWholeEstate(estate.owns)) return;
  if (existing !== undefined && !estate.isOwned({ kind: 'collection', id })) throw createNotOwnedError();
  const roots = listOwnedIds(estate.owns, 'collection');
  const isBelowRoot = ancestors.some((ancestor) => roots.includes(ancestor));
  if (!isBelowRoot && !roots.includes(id)) throw createNotOwnedError();
  if (!isBelowRoot && next.parentId !== existing?.parentId)
    throw createNeedsWholeEstateError(estate, "parent: moving the repository's top collection");
  if (next.rule !== existing?.rule) throw createNeedsWholeEstateError(estate, 'rule: changing a rule');
}

export function createNeedsWholeEstateError({ isForTeam }: OwnedEstate, action: string): Error {
  if (isForTeam)
    return createInvalidFileError(`${action} is not possible in a team's repository, so ask an admin`);
  return createInvalidFileError(`${action} needs a repository that owns the whole estate (--all)`);
}

/** Plans the deletion of owned collections that have no file, children first. */
export async function planCollectionDeletions(
  comparison: ComparisonContext,
  store: Pick<EstateStore, 'listMinions'>,
  tree: DesiredCollections,
): Promise<void> {
  const { estate } = comparison;
  const parents = buildParentMap(estate.collections.values());
  const getLevel = ({ id }: CollectionRecord) => getCollectionBranch(parents, id).length;
  const removed = [...estate.collections.values()].filter(({ id }) => !tree.has(id));
  for (const existing of removed.sort((a, b) => getLevel(b) - getLevel(a))) {
    const { id, tick } = existing;
    const scope = { kind: 'collection', id } as const;
    await tryCompareRecord(comparison, { scope }, async () => {
      if (!ownsWholeEstate(estate.owns)) await checkUnused(comparison, store, existing);
      const change = { kind: 'collection.delete', id, expect: tick } as const;
      const planned = { kind: 'collection', key: id, change, stored: existing } as const;
      await comparison.planning.check(toRecordChange(planned));
      comparison.differences.push({
        scope,
        line: undefined,
        planned,
        before: toComparableCollectionValue(existing),
        after: undefined,
      });
    });
  }
}

async function checkUnused(
  { estate }: ComparisonContext,
  store: Pick<EstateStore, 'listMinions'>,
  { id, rule }: CollectionRecord,
): Promise<void> {
  if (rule !== undefined) throw createNeedsWholeEstateError(estate, 'it has no file, but deleting its rule');
  for await (const minion of iterateRows((page) =>
    store.listMinions({ collections: [id], withServices: true }, page),
  ))
    if (!estate.minions.has(formatMinionKey(minion)))
      throw createInvalidFileError(
        `it has no file, but cannot be deleted because it has a member outside the repository${estate.isForTeam ? '' : `: ${formatMinionKey(minion)}`}`,
      );
}
