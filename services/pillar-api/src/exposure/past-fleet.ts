// Tells which collections and environments a minion had at an earlier clock.
import type {
  CollectionRecord,
  EstateStore,
  MinionRecord,
  RecordState,
  RecordsWithHistory,
} from '@colonnade/estate-store';
import { formatMinionKey } from '../minions/reach.ts';

type History<R> = readonly RecordState<R>[];

export type PastFleet = {
  /** Includes services and deleted minions, by `master/id`. */
  minions: ReadonlyMap<string, History<MinionRecord>>;
  /** Returns the IDs from the root down to the collection itself. */
  getBranch(collection: string, clock: number): string[];
  getMasterEnvs(master: string, clock: number): readonly string[];
  /** Returns every ancestor that a minion's collections ever had, and the ticks at which those or its master changed. */
  listInfluences(minion: MinionRecord): { collections: Set<string>; envs: Set<string>; ticks: number[] };
};

/** Leaves out the states that had ended by the tick `since`. */
export async function readPastFleet(store: Pick<EstateStore, 'openView'>, since: number): Promise<PastFleet> {
  await using view = await store.openView();
  const read = async <T extends keyof RecordsWithHistory>(
    table: T,
    getKey: (record: RecordsWithHistory[T]) => string,
  ) => Map.groupBy(await view.listStatesSince(table, since), ({ record }) => getKey(record));
  const minions = await read('minions', formatMinionKey);
  const collections = await read('collections', ({ id }) => id);
  const masters = await read('masters', ({ id }) => id);
  return {
    minions,
    getBranch(collection, clock) {
      const ids = new Set([collection]);
      // The loop also visits the IDs that it adds.
      for (const id of ids) {
        const parentId = findRecordAt<CollectionRecord>(collections.get(id), clock)?.parentId;
        if (parentId !== undefined) ids.add(parentId);
      }
      return [...ids].reverse();
    },
    getMasterEnvs: (master, clock) => findRecordAt(masters.get(master), clock)?.envs ?? [],
    listInfluences(minion) {
      const ids = new Set(minion.collections);
      const masterStates = masters.get(minion.master) ?? [];
      const ticks = masterStates.flatMap(({ end }) => end?.tick ?? []);
      for (const id of ids)
        for (const { record, end } of collections.get(id) ?? []) {
          if (record.parentId !== undefined) ids.add(record.parentId);
          if (end !== undefined) ticks.push(end.tick);
        }
      return { collections: ids, envs: new Set(masterStates.flatMap(({ record }) => record.envs)), ticks };
    },
  };
}

/** Where the history has a gap, the next state stands in for the missing ones. */
export function findRecordAt<R>(history: History<R> | undefined, clock: number): R | undefined {
  return (history?.find(({ end }) => end === undefined || end.tick > clock) ?? history?.at(-1))?.record;
}
