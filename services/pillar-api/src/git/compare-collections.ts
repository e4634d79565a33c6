import { LIMITS } from '@colonnade/contracts';
import { type CollectionRecord, type EstateStore, wholeRecord } from '@colonnade/estate-store';
import { planRecord } from '../bulk/plan.ts';
import { PLANNED, recordOf } from '../bulk/planned.ts';
import { everyRow } from '../estate/estate.ts';
import { ruleText } from '../minions/membership/rule.ts';
import { keyOf } from '../minions/reach.ts';
import { attempt, type Comparison, invalid, notOwned } from './comparison.ts';
import { collectionForm, type FileOf } from './file-form.ts';
import { branchOf, namedIn, ownsAll, type Parents, parentsOf } from './ownership.ts';
import type { Lined } from './read-files.ts';

type File = FileOf<'collection'>;
/** The collections in the files, plus those that the repository does not own. */
export type Tree = ReadonlyMap<string, CollectionRecord>;

/**
 * Plans new and changed collections, parents first.
 * @param owner the owner of new trees
 * @returns the collections as they will be after the apply
 */
export async function compareCollections(
  comparison: Comparison,
  files: readonly Lined<File>[],
  owner: string,
): Promise<Tree> {
  const { estate } = comparison;
  const tree = new Map([...estate.collections].filter(([id]) => !estate.isOwned({ kind: 'collection', id })));
  const parents = parentsOf(tree.values());
  for (const { record } of files) parents.set(record.id, record.parent);
  const levels = new Map(files.map(({ record }) => [record.id, branchOf(parents, record.id).length]));
  const getLevel = ({ record }: Lined<File>) => levels.get(record.id) ?? 0;
  for (const { line, record } of files.toSorted((a, b) => getLevel(a) - getLevel(b))) {
    const scope = { kind: 'collection', id: record.id } as const;
    const existing = estate.collections.get(record.id);
    const renamedFrom = estate.collections.get(comparison.moves.collections.get(record.id) ?? '');
    const next = toCollectionRecord(
      record,
      (existing ?? tree.get(record.parent ?? '') ?? renamedFrom)?.owner ?? owner,
    );
    // Add the collection even if it is rejected, so that one mistake doesn't cascade into later records.
    if (existing === undefined || estate.isOwned(scope)) tree.set(record.id, next);
    await attempt(comparison, { line, scope }, async () => {
      checkParent(parents, next);
      checkOwned(comparison, existing, next, branchOf(parents, record.id));
      if (existing !== undefined && next.owner !== (tree.get(record.parent ?? '')?.owner ?? next.owner))
        throw invalid('parent: a collection cannot move into the tree of another owner');
      const { id, name, parent: parent_id, rule = null } = record;
      const importRecord = { kind: 'collection', id, name, parent_id, owner: next.owner, rule } as const;
      const planned = await planRecord(comparison.planning, importRecord);
      if (planned.change !== undefined)
        comparison.differences.push({
          scope,
          line,
          planned,
          before: existing && collectionForm(existing),
          after: collectionForm(next),
        });
    });
    comparison.planning.lookup.note({ kind: 'collection.put', expect: undefined, record: next });
  }
  return tree;
}

function toCollectionRecord({ id, name, parent, rule }: File, owner: string): CollectionRecord {
  const ruleField = rule === undefined ? {} : { rule: ruleText(rule) };
  return wholeRecord('collection.put', { id, name, parentId: parent, owner, tick: PLANNED, ...ruleField });
}

function checkParent(parents: Parents, { id, parentId }: CollectionRecord): void {
  if (parentId !== undefined && !parents.has(parentId))
    throw invalid(`parent: no file defines the collection ${parentId}`);
  const branch = branchOf(parents, id);
  if (new Set(branch).size < branch.length) throw invalid('parent: the parents form a cycle');
  if (branch.length > LIMITS.collectionDepth)
    throw invalid(`parent: a tree can have at most ${LIMITS.collectionDepth} levels`);
}

/**
 * Rejects a change that reaches outside the repository. An outside parent would pass its secrets to the members, and a
 * rule can select any minion.
 */
function checkOwned(
  { estate }: Comparison,
  existing: CollectionRecord | undefined,
  next: CollectionRecord,
  [id = '', ...ancestors]: readonly string[],
): void {
  if (ownsAll(estate.owns)) return;
  if (existing !== undefined && !estate.isOwned({ kind: 'collection', id })) throw notOwned();
  const roots = namedIn(estate.owns, 'collection');
  const isBelowRoot = ancestors.some((ancestor) => roots.includes(ancestor));
  if (!isBelowRoot && !roots.includes(id)) throw notOwned();
  if (!isBelowRoot && next.parentId !== existing?.parentId)
    throw needsAll("parent: moving the repository's top collection");
  if (next.rule !== existing?.rule) throw needsAll('rule: changing a rule');
}

export function needsAll(action: string): Error {
  return invalid(`${action} needs a repository that owns the whole estate (--all)`);
}

/** Plans the deletion of owned collections that have no file, children first. */
export async function deleteCollections(
  comparison: Comparison,
  store: Pick<EstateStore, 'listMinions'>,
  tree: Tree,
): Promise<void> {
  const { estate } = comparison;
  const parents = parentsOf(estate.collections.values());
  const getLevel = ({ id }: CollectionRecord) => branchOf(parents, id).length;
  const removed = [...estate.collections.values()].filter(({ id }) => !tree.has(id));
  for (const existing of removed.sort((a, b) => getLevel(b) - getLevel(a))) {
    const { id, tick } = existing;
    const scope = { kind: 'collection', id } as const;
    await attempt(comparison, { scope }, async () => {
      if (!ownsAll(estate.owns)) await checkUnused(comparison, store, existing);
      const change = { kind: 'collection.delete', id, expect: tick } as const;
      const planned = { kind: 'collection', key: id, change, stored: existing } as const;
      await comparison.planning.check(recordOf(planned));
      comparison.differences.push({
        scope,
        line: undefined,
        planned,
        before: collectionForm(existing),
        after: undefined,
      });
    });
  }
}

async function checkUnused(
  { estate }: Comparison,
  store: Pick<EstateStore, 'listMinions'>,
  { id, rule }: CollectionRecord,
): Promise<void> {
  if (rule !== undefined) throw needsAll('it has no file, but deleting its rule');
  for await (const minion of everyRow((page) => store.listMinions({ collections: [id] }, page)))
    if (!estate.minions.has(keyOf(minion)))
      throw invalid(
        `it has no file, but cannot be deleted because it has a member outside the repository: ${keyOf(minion)}`,
      );
}
