import type { EstateStore } from '@colonnade/estate-store';
import { pillarEvent } from '../estate/estate-events.ts';
import type { Write } from '../estate/gate.ts';
import { readOwnPillars } from './find.ts';
import { isGenerated, type MinionKey } from './slots.ts';

/** What deletes a minion's generated values. No user can delete them, so they go in one batch with their minion. */
export async function removeGenerated(
  store: Pick<EstateStore, 'snapshot'>,
  minion: MinionKey,
  onlyNames?: ReadonlySet<string>,
): Promise<Write> {
  const pillars = (await readOwnPillars(store, minion)).filter(
    (pillar) => isGenerated(pillar) && (onlyNames?.has(pillar.name) ?? true),
  );
  return {
    mutations: pillars.map(({ pid }) => ({ kind: 'pillar.delete', pid, expectTick: undefined })),
    events: pillars.map((pillar) => pillarEvent('pillar.deleted', pillar)),
  };
}
