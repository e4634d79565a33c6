// Tells a reviewer what a change to a protection does to the minions that it covers.
import { quantity } from '@colonnade/contracts';
import type { EstateStore, ProtectionRecord } from '@colonnade/estate-store';
import { everyRow } from '../estate/estate.ts';
import { keyOf } from '../minions/reach.ts';

type Store = Pick<EstateStore, 'listMinions' | 'getBranch'>;
type Side = Pick<ProtectionRecord, 'collection' | 'via'> | undefined;

const MINIONS_NAMED = 10;

/** `before` is undefined for a new protection, and `after` for a deleted one. */
export async function notesOnCoverage(
  store: Store,
  id: string,
  before: Side,
  after: Side,
): Promise<string[]> {
  const notes: string[] = [];
  const [was, is] = [before, after].map(
    (side) => side && (side.collection === undefined ? 'all minions' : `collection ${side.collection}`),
  );
  if (was !== is) {
    const lost = before === undefined ? [] : await findLost(store, before, after);
    const named = `${lost.slice(0, MINIONS_NAMED).join(', ')}${lost.length > MINIONS_NAMED ? ' and others' : ''}`;
    const change =
      is === undefined ? `stop covering ${was}` : `cover ${is}${was ? ` instead of ${was}` : ''}`;
    const loss =
      lost.length === 0 ? '' : ` ${quantity(lost.length, 'minion')} will lose this protection: ${named}.`;
    notes.push(`The protection ${id} will ${change}.${loss}`);
  }
  if (after?.via !== undefined && after.via !== before?.via)
    notes.push(`The CI for the repository ${after.via} will need no approval under the protection ${id}.`);
  return notes;
}

async function findLost(store: Store, before: Side, after: Side): Promise<string[]> {
  if (after !== undefined && after.collection === undefined) return [];
  const branches = new Map<string, string[]>();
  const lost: string[] = [];
  for await (const minion of everyRow((page) => store.listMinions({}, page))) {
    for (const id of minion.collections)
      if (!branches.has(id))
        branches.set(
          id,
          (await store.getBranch(id)).map((one) => one.id),
        );
    const above = minion.collections.flatMap((id) => branches.get(id) ?? []);
    const isCovered = (side: Side) =>
      side !== undefined && (side.collection === undefined || above.includes(side.collection));
    if (isCovered(before) && !isCovered(after)) lost.push(keyOf(minion));
  }
  return lost;
}
