import type { DatabaseSync } from 'node:sqlite';
import { ColonnadeError } from '@colonnade/contracts';

/** Entry i migrates the database from version i to i + 1. Never change an entry after it is released. */
export const MIGRATIONS: readonly string[] = [
  `
  -- fence: number of the leader; whoever takes the lead raises it, and nobody writes under an older one.
  CREATE TABLE leader (id INTEGER PRIMARY KEY CHECK (id = 1), fence INTEGER NOT NULL) STRICT;
  INSERT INTO leader VALUES (1, 0);

  CREATE TABLE runs (
    id TEXT NOT NULL PRIMARY KEY,
    event TEXT NOT NULL,
    subject TEXT NOT NULL,
    begun_ms INTEGER NOT NULL,
    ended_ms INTEGER,
    status TEXT,
    fault TEXT
  ) STRICT;
  CREATE INDEX runs_by_time ON runs (begun_ms);

  -- pid, pid_birth: the process of a hook under way, so that the next leader can end it.
  CREATE TABLE results (
    run TEXT NOT NULL REFERENCES runs (id) ON DELETE CASCADE,
    hook TEXT NOT NULL,
    position INTEGER NOT NULL,
    pid INTEGER,
    pid_birth TEXT,
    result TEXT,
    PRIMARY KEY (run, hook)
  ) STRICT;
  CREATE INDEX results_under_way ON results (run) WHERE result IS NULL;
  `,
  // touches: minions with changes that no generation has applied yet. policies: the digests of the active policies.
  `
  CREATE TABLE touches (
    id INTEGER PRIMARY KEY AUTOINCREMENT,
    touched TEXT NOT NULL,
    rewrite INTEGER NOT NULL
  ) STRICT;
  CREATE TABLE policies (minion TEXT NOT NULL PRIMARY KEY, digest TEXT NOT NULL) STRICT;
  CREATE TABLE generations (id TEXT NOT NULL PRIMARY KEY, record TEXT NOT NULL) STRICT;
  `,
  // Minions whose policies were swapped by an unfinished generation. The next generation that finishes reports them.
  'CREATE TABLE swapped (minion TEXT NOT NULL PRIMARY KEY, facts TEXT NOT NULL) STRICT;',
  // owed: the generation whose node-finished hooks still have to run for the minion, or null if there is none.
  'ALTER TABLE swapped ADD COLUMN owed TEXT;',
  // due_ms, tries: when to retry a failed minion, and how many times it has failed. gone: the minion's last hooks have
  // finished, so its folder can be removed. lost: folders with no minion and no deletion event, and when they were
  // first seen.
  `
  ALTER TABLE touches ADD COLUMN due_ms INTEGER NOT NULL DEFAULT 0;
  ALTER TABLE touches ADD COLUMN tries INTEGER NOT NULL DEFAULT 0;
  ALTER TABLE touches ADD COLUMN gone INTEGER NOT NULL DEFAULT 0;
  CREATE TABLE lost (minion TEXT NOT NULL PRIMARY KEY, since_ms INTEGER NOT NULL) STRICT;
  `,
  // Used to find a repeated touch, so that it is not stored twice.
  'CREATE INDEX touches_by_whom ON touches (touched);',
  // not_run: the names of the hooks that were skipped after a failure, as JSON. refreshes: the outcome of each Salt
  // refresh.
  `
  ALTER TABLE runs ADD COLUMN not_run TEXT NOT NULL DEFAULT '[]';
  CREATE TABLE refreshes (generation TEXT NOT NULL PRIMARY KEY, outcome TEXT NOT NULL, at_ms INTEGER NOT NULL) STRICT;
  `,
  // Events from outside services whose hooks failed, as stored in the stream. since_ms: the first failure. due_ms: the
  // next retry.
  `
  CREATE TABLE retries (
    run TEXT NOT NULL PRIMARY KEY,
    subject TEXT NOT NULL,
    seq INTEGER NOT NULL,
    payload BLOB NOT NULL,
    tries INTEGER NOT NULL,
    since_ms INTEGER NOT NULL,
    due_ms INTEGER NOT NULL
  ) STRICT;
  CREATE INDEX retries_by_time ON retries (due_ms);
  `,
  // cause: the change behind a touch. unpublished: generations whose event has not reached the stream yet.
  `
  ALTER TABLE touches ADD COLUMN cause TEXT;
  CREATE TABLE unpublished (generation TEXT NOT NULL PRIMARY KEY REFERENCES generations (id) ON DELETE CASCADE) STRICT;
  `,
  // event_id: the ID that a service gave its event. is_asked: whether an admin requested this retry.
  `
  ALTER TABLE runs ADD COLUMN event_id TEXT;
  ALTER TABLE retries ADD COLUMN is_asked INTEGER NOT NULL DEFAULT 0;
  `,
  // For standbys; see failover-policy-store.ts and lineage.ts. IDs are never reused, because each is part of a subject in the
  // copy.
  `
  CREATE TABLE accepted (id INTEGER PRIMARY KEY AUTOINCREMENT, minion TEXT NOT NULL UNIQUE, packed BLOB NOT NULL) STRICT;
  CREATE TABLE reported (id INTEGER PRIMARY KEY AUTOINCREMENT, minion TEXT NOT NULL UNIQUE, digest TEXT NOT NULL) STRICT;
  CREATE TABLE inherited (minion TEXT NOT NULL PRIMARY KEY, digest TEXT NOT NULL) STRICT;
  CREATE TABLE lineage (folder TEXT, fence INTEGER NOT NULL, has_led_alone INTEGER NOT NULL) STRICT;
  INSERT INTO lineage VALUES (NULL, 0, 0);
  `,
  // trace: the trace context from the event's headers, as JSON.
  'ALTER TABLE retries ADD COLUMN trace TEXT;',
  // is_volatile: see TouchedTarget. Up to 0.7.0, a due time of 1 meant that.
  `
  DROP TABLE IF EXISTS migrated;
  ALTER TABLE touches ADD COLUMN is_volatile INTEGER NOT NULL DEFAULT 0;
  UPDATE touches SET is_volatile = 1, due_ms = 0 WHERE due_ms = 1;
  `,
  // plan: what a failed run needs to be repeated, as JSON. pillar_name: see PlannedRun.
  `
  ALTER TABLE runs ADD COLUMN plan TEXT;
  ALTER TABLE runs ADD COLUMN pillar_name TEXT;
  `,
];

/**
 * Call this in a transaction.
 * @throws ColonnadeError `misconfigured` if a newer release wrote the database
 */
export function migrate(db: DatabaseSync): void {
  const version = readVersion(db);
  if (version > MIGRATIONS.length)
    throw new ColonnadeError(
      'misconfigured',
      "hook-runner's database was written by a newer release. Run that release, or restore HOOKS_STATE_DIR from the backup before the upgrade",
    );
  for (const sql of MIGRATIONS.slice(version)) db.exec(sql);
  db.exec(`PRAGMA user_version = ${MIGRATIONS.length}`);
}

/** Up to 0.7.0, `user_version` stayed at 6, and the table `migrated` had the real number. */
function readVersion(db: DatabaseSync): number {
  const isFrozen = db.prepare("SELECT 1 FROM sqlite_schema WHERE name = 'migrated'").get() !== undefined;
  const sql = isFrozen ? 'SELECT max(count) AS user_version FROM migrated' : 'PRAGMA user_version';
  return Number(db.prepare(sql).get()?.user_version);
}
