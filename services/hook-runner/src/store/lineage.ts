import { randomUUID } from 'node:crypto';
import type { Database, FencedWrite } from './database.ts';
import { COPIED_TABLES, CREATE_UNCOPIED_TABLE_SQL } from './history-rows.ts';
import { createTouchedTargetStore } from './touched-targets.ts';

const LOCAL_TABLES = ['touches', 'policies', 'swapped', 'lost', 'inherited'];

/** Tracks whether this database is the original that the lease names, or a replica. */
export type ReplicaLineageStore = ReturnType<typeof createReplicaLineageStore>;

/** @param fence the fence number that this process got when it opened the database */
export function createReplicaLineageStore(db: Database, write: FencedWrite, fence: number) {
  const read = () => {
    const row = db.get<{ folder: string | null; has_led_alone: number }>('SELECT * FROM lineage');
    return { folder: row?.folder ?? '', hasLedAlone: row?.has_led_alone === 1 };
  };
  return {
    /**
     * `folder` is empty for a replica. `hasLedAlone` means that the last runner here led without a lease.
     */
    read,
    /** Every runner increments the fence, but only those that use the lease record it here. */
    recordOpened: () =>
      write(() =>
        db.run('UPDATE lineage SET has_led_alone = has_led_alone OR fence != ?1 - 1, fence = ?1', fence),
      ),
    recordLeased: () => write(() => db.run('UPDATE lineage SET has_led_alone = 0')),
    /** Returns this folder's name, generating one first if necessary. */
    ensureName(): string {
      write(() => db.run('UPDATE lineage SET folder = coalesce(folder, ?)', randomUUID()));
      return read().folder;
    },
    /** Empties the database. The next leader to use it checks every minion. */
    startReplica: () =>
      write(() => {
        db.run('UPDATE lineage SET folder = NULL, has_led_alone = 0');
        db.run('DROP TABLE IF EXISTS uncopied');
        for (const table of [...COPIED_TABLES, ...LOCAL_TABLES]) db.run(`DELETE FROM ${table}`);
        createTouchedTargetStore(db, Date.now).add({ kind: 'all', cause: 'a new state folder' });
      }),
    /** Promotes this replica to the original. It must already have caught up with the stream. */
    promote: (folder: string) =>
      write(() => {
        db.run('DELETE FROM results WHERE run NOT IN (SELECT id FROM runs)');
        db.run('DELETE FROM unpublished WHERE generation NOT IN (SELECT id FROM generations)');
        db.run('INSERT INTO inherited SELECT minion, digest FROM reported');
        db.run(CREATE_UNCOPIED_TABLE_SQL);
        db.run('UPDATE lineage SET folder = ?', folder);
      }),
  };
}
