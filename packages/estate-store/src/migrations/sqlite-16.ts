import { toColumns } from '../sqlite/columns.ts';
import type { Db } from '../sqlite/connection.ts';
import {
  convertEventData,
  convertRepository,
  convertSubscription,
  DATE_LEASE,
  EXPECTATION_LEASE_PREFIX,
  INSTALLATION_NOTE_ID,
} from './hidden-data.ts';

export function moveHiddenData(db: Db): void {
  moveMetadata(db);
  const services = db.all<{ id: string; subscription: string }>(
    'SELECT id, subscription FROM services WHERE subscription IS NOT NULL',
  );
  for (const { id, subscription } of services)
    db.run('UPDATE services SET subscription = ? WHERE id = ?', convertSubscription(subscription), id);

  const events = db.all<{ rowid: number; data: string }>(
    `SELECT rowid, data FROM outbox WHERE instr(data, '"traceparent"') > 0`,
  );
  for (const { rowid, data } of events) {
    const event = convertEventData(data);
    if (event === undefined) continue;
    const sql = 'UPDATE outbox SET data = ?, trace = ? WHERE rowid = ?';
    db.run(sql, event.data, ...toColumns('plain', event.trace), rowid);
  }

  const repositories = db.all<{ id: string; owns: string; owns_since: number; scope_ticks: string | null }>(
    'SELECT id, owns, owns_since, scope_ticks FROM repositories',
  );
  for (const { id, owns, owns_since, scope_ticks } of repositories) {
    const stored = scope_ticks === null ? undefined : JSON.parse(scope_ticks);
    const { scopeTicks, keepsTeam } = convertRepository(JSON.parse(owns), owns_since, stored);
    const sql = 'UPDATE repositories SET scope_ticks = ?, team = iif(?, team, NULL) WHERE id = ?';
    db.run(sql, ...toColumns('plain', scopeTicks), Number(keepsTeam), id);
  }
}

function moveMetadata(db: Db): void {
  db.run("INSERT INTO metadata SELECT 'installation', reason FROM notes WHERE id = ?", INSTALLATION_NOTE_ID);
  db.run('DELETE FROM notes WHERE id = ?', INSTALLATION_NOTE_ID);
  // A copy has its leases without their holders.
  db.run(
    "INSERT INTO metadata SELECT 'last-date', holder FROM leases WHERE name = ? AND holder != ''",
    DATE_LEASE,
  );
  db.run(
    `INSERT INTO metadata SELECT 'expected:' || substr(name, length(?1) + 1), 'yes' FROM leases
     WHERE instr(name, ?1) = 1 AND expires_at_ms > 0`,
    EXPECTATION_LEASE_PREFIX,
  );
  db.run('DELETE FROM leases WHERE name = ? OR instr(name, ?) = 1', DATE_LEASE, EXPECTATION_LEASE_PREFIX);
}
