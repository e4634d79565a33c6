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
  const levelOf = ({ record }: Lined<File>) => levels.get(record.id) ?? 0;
  for (const { line, record } of files.toSorted((a, b) => levelOf(a) - levelOf(b))) {
    const scope = { kind: 'collection', id: record.id } as const;
    const found = estate.collections.get(record.id);
    const former = estate.collections.get(comparison.moves.collections.get(record.id) ?? '');
    const next = collectionOf(record, (found ?? tree.get(record.parent ?? '') ?? former)?.owner ?? owner);
    // Add the collection even if it is rejected, so that one mistake doesn't cascade into later records.
    if (found === undefined || estate.isOwned(scope)) tree.set(record.id, next);
    await attempt(comparison, { line, scope }, async () => {
      checkPlace(parents, next);
      checkOwned(comparison, found, next, branchOf(parents, record.id));
      if (found !== undefined && next.owner !== (tree.get(record.parent ?? '')?.owner ?? next.owner))
        throw invalid('parent: a collection cannot move into the tree of another owner');
      const { id, name, parent: parent_id, rule = null } = record;
      const asked = { kind: 'collection', id, name, parent_id, owner: next.owner, rule } as const;
      const planned = await planRecord(comparison.planning, asked);
      if (planned.change !== undefined)
        comparison.differences.push({
          scope,
          line,
          planned,
          before: found && collectionForm(found),
          after: collectionForm(next),
        });
    });
    comparison.planning.lookup.note({ kind: 'collection.put', expect: undefined, record: next });
  }
  return tree;
}

function collectionOf({ id, name, parent, rule }: File, owner: string): CollectionRecord {
  const ruled = rule === undefined ? {} : { rule: ruleText(rule) };
  return wholeRecord('collection.put', { id, name, parentId: parent, owner, tick: PLANNED, ...ruled });
}

function checkPlace(parents: Parents, { id, parentId }: CollectionRecord): void {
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
  found: CollectionRecord | undefined,
  next: CollectionRecord,
  [id = '', ...above]: readonly string[],
): void {
  if (ownsAll(estate.owns)) return;
  if (found !== undefined && !estate.isOwned({ kind: 'collection', id })) throw notOwned();
  const tops = namedIn(estate.owns, 'collection');
  const isBelowTop = above.some((one) => tops.includes(one));
  if (!isBelowTop && !tops.includes(id)) throw notOwned();
  if (!isBelowTop && next.parentId !== found?.parentId)
    throw needsAll("parent: moving the repository's top collection");
  if (next.rule !== found?.rule) throw needsAll('rule: changing a rule');
}

export function needsAll(what: string): Error {
  return invalid(`${what} needs a repository that owns the whole estate (--all)`);
}

/** Plans the deletion of owned collections that have no file, children first. */
export async function deleteCollections(
  comparison: Comparison,
  store: Pick<EstateStore, 'listMinions'>,
  tree: Tree,
): Promise<void> {
  const { estate } = comparison;
  const parents = parentsOf(estate.collections.values());
  const levelOf = ({ id }: CollectionRecord) => branchOf(parents, id).length;
  const gone = [...estate.collections.values()].filter(({ id }) => !tree.has(id));
  for (const found of gone.sort((a, b) => levelOf(b) - levelOf(a))) {
    const { id, tick } = found;
    const scope = { kind: 'collection', id } as const;
    await attempt(comparison, { scope }, async () => {
      if (!ownsAll(estate.owns)) await checkUnused(comparison, store, found);
      const change = { kind: 'collection.delete', id, expect: tick } as const;
      const planned = { kind: 'collection', key: id, change, stored: found } as const;
      await comparison.planning.check(recordOf(planned));
      comparison.differences.push({
        scope,
        line: undefined,
        planned,
        before: collectionForm(found),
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
