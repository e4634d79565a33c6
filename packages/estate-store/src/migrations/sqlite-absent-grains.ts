import { listReportedGrains } from '../records/master-hosts.ts';
import { packValueAsText, unpackValueText } from '../records/value-text.ts';
import type { Db } from '../sqlite/connection.ts';
import { createAbsentGrainMigration } from './absent-grains.ts';

export function addAbsentGrains(db: Db): void {
  for (const { id: master } of db.all<{ id: string }>('SELECT id FROM masters')) {
    const report = db.get<{ hosts: string | null }>(
      'SELECT hosts FROM reports WHERE id = ?',
      `master:${master}`,
    );
    const migration = createAbsentGrainMigration(listReportedGrains({ hosts: report?.hosts ?? undefined }));
    const ids = db.all<{ id: string; atMs: number }>(
      'SELECT id, received_at_ms AS atMs FROM inventories WHERE master = ?',
      master,
    );
    const readFacts = (id: string) => {
      const sql = 'SELECT facts FROM inventories WHERE master = ? AND id = ?';
      return unpackValueText(db.get<{ facts: string }>(sql, master, id)?.facts ?? 'null');
    };
    for (const { id, atMs } of ids) migration.collect(readFacts(id), atMs);
    for (const { id, atMs } of ids) {
      const facts = migration.complete(readFacts(id), atMs);
      if (facts === undefined) continue;
      db.run(
        'UPDATE inventories SET facts = ? WHERE master = ? AND id = ?',
        packValueAsText(facts),
        master,
        id,
      );
    }
  }
}
