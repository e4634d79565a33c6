// Tells a reviewer what a change to a protection does to the minions that it covers.
import { describeMinionKey, formatQuantity, minionTarget, type TargetPlace } from '@colonnade/contracts';
import { type EstateStore, type ProtectionRecord, splitMinionKey } from '@colonnade/estate-store';
import { indexCollections } from '../estate/collection-index.ts';
import { iterateRows } from '../estate/estate.ts';
import { formatMinionKey } from '../minions/reach.ts';

type Store = Pick<EstateStore, 'listMinions' | 'listCollections'>;
type Coverage = Pick<ProtectionRecord, 'collection' | 'via'> | undefined;

const MAX_LISTED_MINIONS = 10;

/**
 * `before` is undefined for a new protection, and `after` for a deleted one.
 * @param canRead the minions that it rejects are counted, but not named
 */
export async function describeCoverageChange(
  store: Store,
  id: string,
  before: Coverage,
  after: Coverage,
  canRead: (place: TargetPlace) => boolean = () => true,
): Promise<string[]> {
  const notes: string[] = [];
  const previous = describeCoverage(before);
  const current = describeCoverage(after);
  if (previous !== current) {
    const uncovered = before === undefined ? [] : await findUncoveredMinions(store, before, after);
    const listed = uncovered
      .map(splitMinionKey)
      .filter((minion) => canRead(minionTarget(minion.id, minion.master)))
      .slice(0, MAX_LISTED_MINIONS)
      .map((minion) => describeMinionKey(formatMinionKey(minion)));
    const minionList =
      listed.length === 0
        ? ''
        : `: ${listed.join(', ')}${uncovered.length > listed.length ? ' and others' : ''}`;
    const change =
      current === undefined
        ? `stop covering ${previous}`
        : `cover ${current}${previous ? ` instead of ${previous}` : ''}`;
    const loss =
      uncovered.length === 0
        ? ''
        : ` ${formatQuantity(uncovered.length, 'minion')} will lose this protection${minionList}.`;
    notes.push(`The protection ${id} will ${change}.${loss}`);
  }
  if (after?.via !== undefined && after.via !== before?.via)
    notes.push(`The CI for the repository ${after.via} will need no approval under the protection ${id}.`);
  return notes;
}

function describeCoverage(coverage: Coverage): string | undefined {
  if (coverage === undefined) return undefined;
  return coverage.collection === undefined ? 'all minions' : `collection ${coverage.collection}`;
}

async function findUncoveredMinions(store: Store, before: Coverage, after: Coverage): Promise<string[]> {
  if (after !== undefined && after.collection === undefined) return [];
  const { withDescendants } = indexCollections(await store.listCollections());
  const stillCovered = withDescendants(after?.collection === undefined ? [] : [after.collection]);
  const collections =
    before?.collection === undefined ? undefined : [...withDescendants([before.collection])];
  const uncovered: string[] = [];
  for await (const minion of iterateRows((page) =>
    store.listMinions({ collections, withServices: true }, page),
  ))
    if (!minion.collections.some((id) => stillCovered.has(id))) uncovered.push(formatMinionKey(minion));
  return uncovered;
}
