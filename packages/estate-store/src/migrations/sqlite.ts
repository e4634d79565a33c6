import type { Db } from '../sqlite/connection.ts';
import { noteExtendedTokensInFile } from './extended-tokens.ts';
import { RANKED_SINCE_KEY } from './secrets-rank.ts';
import { listMissingParts } from './sqlite-14.ts';
import { moveHiddenData } from './sqlite-16.ts';
import { addAbsentGrains } from './sqlite-absent-grains.ts';

/** Each entry leads to the schema of its number. Never change a released entry; add a new one instead. */
export const MIGRATIONS: Readonly<Record<number, string | ((db: Db) => void)>> = {
  1: `
  CREATE TABLE meta (
    id INTEGER PRIMARY KEY CHECK (id = 1),
    schema_version INTEGER NOT NULL,
    incarnation TEXT NOT NULL,
    tick INTEGER NOT NULL,
    changes_floor INTEGER NOT NULL
  ) STRICT;

  CREATE TABLE pillars (
    pid TEXT NOT NULL PRIMARY KEY,
    tgt_type TEXT NOT NULL,
    tgt_id TEXT NOT NULL,
    name TEXT NOT NULL,
    pillarenv TEXT NOT NULL,
    value TEXT NOT NULL,
    is_secret INTEGER NOT NULL,
    created_by TEXT NOT NULL,
    updated_by TEXT NOT NULL,
    created_at_ms INTEGER NOT NULL,
    updated_at_ms INTEGER NOT NULL,
    tick INTEGER NOT NULL,
    UNIQUE (tgt_type, tgt_id, name, pillarenv)
  ) STRICT;
  CREATE INDEX pillars_by_env ON pillars (pillarenv, name, pid);

  CREATE TABLE pillar_versions (
    pid TEXT NOT NULL,
    tick INTEGER NOT NULL,
    op TEXT NOT NULL CHECK (op IN ('create', 'update', 'delete')),
    tgt_type TEXT NOT NULL,
    tgt_id TEXT NOT NULL,
    name TEXT NOT NULL,
    pillarenv TEXT NOT NULL,
    value TEXT NOT NULL,
    is_secret INTEGER NOT NULL,
    created_by TEXT NOT NULL,
    updated_by TEXT NOT NULL,
    created_at_ms INTEGER NOT NULL,
    updated_at_ms INTEGER NOT NULL,
    PRIMARY KEY (pid, tick)
  ) STRICT;

  CREATE TABLE collections (
    id TEXT NOT NULL PRIMARY KEY,
    name TEXT NOT NULL,
    parent_id TEXT REFERENCES collections (id),
    owner TEXT NOT NULL,
    tick INTEGER NOT NULL
  ) STRICT;
  CREATE INDEX collections_by_parent ON collections (parent_id);

  CREATE TABLE masters (
    id TEXT NOT NULL PRIMARY KEY,
    envs TEXT NOT NULL,
    token_ids TEXT NOT NULL,
    on_unknown_minion TEXT NOT NULL CHECK (on_unknown_minion IN ('register', 'refuse')),
    tick INTEGER NOT NULL
  ) STRICT;

  CREATE TABLE minions (
    master TEXT NOT NULL REFERENCES masters (id),
    id TEXT NOT NULL,
    registered_by TEXT NOT NULL,
    tick INTEGER NOT NULL,
    PRIMARY KEY (master, id)
  ) STRICT, WITHOUT ROWID;

  CREATE TABLE minion_collections (
    master TEXT NOT NULL,
    minion_id TEXT NOT NULL,
    position INTEGER NOT NULL,
    collection_id TEXT NOT NULL REFERENCES collections (id),
    PRIMARY KEY (master, minion_id, position),
    UNIQUE (collection_id, master, minion_id),
    FOREIGN KEY (master, minion_id) REFERENCES minions (master, id) ON DELETE CASCADE
  ) STRICT, WITHOUT ROWID;

  CREATE TABLE tokens (
    id TEXT NOT NULL PRIMARY KEY,
    hash TEXT NOT NULL,
    sub TEXT NOT NULL,
    roles TEXT NOT NULL,
    created_at_ms INTEGER NOT NULL,
    expires_at_ms INTEGER,
    tick INTEGER NOT NULL
  ) STRICT;

  CREATE TABLE outbox (
    tick INTEGER NOT NULL,
    idx INTEGER NOT NULL,
    time_ms INTEGER NOT NULL,
    type TEXT NOT NULL,
    subject TEXT NOT NULL,
    data TEXT NOT NULL,
    PRIMARY KEY (tick, idx)
  ) STRICT;

  CREATE TABLE changes (
    tick INTEGER NOT NULL,
    key TEXT NOT NULL,
    PRIMARY KEY (tick, key)
  ) STRICT, WITHOUT ROWID;

  CREATE TABLE idempotency (
    scope TEXT NOT NULL PRIMARY KEY,
    fingerprint TEXT NOT NULL,
    response TEXT NOT NULL,
    tick INTEGER NOT NULL,
    expires_at_ms INTEGER NOT NULL
  ) STRICT;
  CREATE INDEX idempotency_by_expiry ON idempotency (expires_at_ms);

  CREATE TABLE leases (
    name TEXT NOT NULL PRIMARY KEY,
    holder TEXT NOT NULL,
    fence INTEGER NOT NULL,
    expires_at_ms INTEGER NOT NULL
  ) STRICT;
  `,
  // purged: the value is permanently erased. purge_tick: the last purge that may have left traces in the file, or 0.
  2: `
  ALTER TABLE pillar_versions ADD COLUMN purged INTEGER NOT NULL DEFAULT 0;
  ALTER TABLE meta ADD COLUMN purge_tick INTEGER NOT NULL DEFAULT 0;
  `,
  // scoped_roles: a JSON list.
  3: `
  ALTER TABLE tokens ADD COLUMN scoped_roles TEXT NOT NULL DEFAULT '[]';
  ALTER TABLE tokens ADD COLUMN last_used_at_ms INTEGER;
  `,
  4: `
  CREATE TABLE templates (
    id TEXT NOT NULL PRIMARY KEY,
    name TEXT NOT NULL,
    schema TEXT NOT NULL,
    created_by TEXT NOT NULL,
    updated_by TEXT NOT NULL,
    created_at_ms INTEGER NOT NULL,
    updated_at_ms INTEGER NOT NULL,
    tick INTEGER NOT NULL
  ) STRICT;
  CREATE TABLE tasks (
    id TEXT NOT NULL PRIMARY KEY,
    template_id TEXT NOT NULL,
    state TEXT NOT NULL CHECK (state IN ('created', 'running', 'succeeded', 'failed', 'cancelled')),
    minions TEXT NOT NULL,
    collections TEXT NOT NULL,
    created_by TEXT NOT NULL,
    updated_by TEXT NOT NULL,
    created_at_ms INTEGER NOT NULL,
    updated_at_ms INTEGER NOT NULL,
    expires_at_ms INTEGER,
    ended_at_ms INTEGER,
    tick INTEGER NOT NULL
  ) STRICT;
  CREATE INDEX tasks_by_template ON tasks (template_id, state, id);
  CREATE INDEX tasks_by_state ON tasks (state, id);
  `,
  // Imports are staged here until they are applied in one transaction. Readers of the estate never see them.
  5: `
  CREATE TABLE imports (
    id TEXT NOT NULL PRIMARY KEY,
    touched_at_ms INTEGER NOT NULL
  ) STRICT, WITHOUT ROWID;

  CREATE TABLE import_rows (
    import_id TEXT NOT NULL,
    seq INTEGER NOT NULL,
    kind TEXT NOT NULL,
    pid TEXT,
    tgt_type TEXT,
    tgt_id TEXT,
    name TEXT,
    pillarenv TEXT,
    value TEXT,
    is_secret INTEGER,
    expect_tick INTEGER,
    body TEXT,
    PRIMARY KEY (import_id, seq)
  ) STRICT;
  `,
  // accepted: the minion is registered.
  6: `
  CREATE TABLE inventories (
    master TEXT NOT NULL REFERENCES masters (id),
    id TEXT NOT NULL,
    facts TEXT NOT NULL,
    received_by TEXT NOT NULL,
    received_at_ms INTEGER NOT NULL,
    accepted INTEGER NOT NULL,
    tick INTEGER NOT NULL,
    PRIMARY KEY (master, id)
  ) STRICT;
  CREATE INDEX inventories_by_state ON inventories (accepted, master, id);
  `,
  // Adds more kinds of version, and makes the value the last column so that the others can be read without it.
  // of_master: see PillarFilter. history_floor: see HistoryFloor.
  7: `
  CREATE TABLE versions_rebuilt (
    pid TEXT NOT NULL,
    tick INTEGER NOT NULL,
    op TEXT NOT NULL CHECK (op IN ('create', 'update', 'delete', 'move', 'restore')),
    tgt_type TEXT NOT NULL,
    tgt_id TEXT NOT NULL,
    name TEXT NOT NULL,
    pillarenv TEXT NOT NULL,
    is_secret INTEGER NOT NULL,
    created_by TEXT NOT NULL,
    updated_by TEXT NOT NULL,
    created_at_ms INTEGER NOT NULL,
    updated_at_ms INTEGER NOT NULL,
    purged INTEGER NOT NULL DEFAULT 0,
    value TEXT NOT NULL,
    PRIMARY KEY (pid, tick)
  ) STRICT;
  INSERT INTO versions_rebuilt
    SELECT pid, tick, op, tgt_type, tgt_id, name, pillarenv, is_secret, created_by, updated_by, created_at_ms,
      updated_at_ms, purged, value FROM pillar_versions;
  DROP TABLE pillar_versions;
  ALTER TABLE versions_rebuilt RENAME TO pillar_versions;
  CREATE INDEX pillar_versions_by_env ON pillar_versions (pillarenv, pid);

  ALTER TABLE pillars ADD COLUMN of_master TEXT GENERATED ALWAYS AS (
    iif(
      tgt_type = 'minion' AND substr(pillarenv, 1, length(tgt_id) + 18) = 'minion_id:' || tgt_id || ';master:',
      substr(pillarenv, length(tgt_id) + 19),
      NULL
    )
  ) VIRTUAL;
  CREATE INDEX pillars_by_master ON pillars (of_master, pid) WHERE of_master IS NOT NULL;

  ALTER TABLE meta ADD COLUMN history_floor INTEGER NOT NULL DEFAULT 0;
  ALTER TABLE meta ADD COLUMN history_floor_ms INTEGER NOT NULL DEFAULT 0;
  `,
  // kid: the key that encrypts a value. closed_kids: a JSON list of keys that new writes may not use. rewrap: see
  // RewrapProgress.
  8: `
  ALTER TABLE pillars ADD COLUMN kid TEXT GENERATED ALWAYS AS (
    iif(is_secret = 1, json_extract(value, '$."$enc".kid'), NULL)
  ) VIRTUAL;
  ALTER TABLE pillar_versions ADD COLUMN kid TEXT GENERATED ALWAYS AS (
    iif(is_secret = 1, json_extract(value, '$."$enc".kid'), NULL)
  ) VIRTUAL;
  ALTER TABLE import_rows ADD COLUMN kid TEXT GENERATED ALWAYS AS (
    iif(is_secret = 1, json_extract(value, '$."$enc".kid'), NULL)
  ) VIRTUAL;
  CREATE INDEX pillars_by_kid ON pillars (kid, pid, tick) WHERE kid IS NOT NULL;
  CREATE INDEX pillar_versions_by_kid ON pillar_versions (kid, pid, tick) WHERE kid IS NOT NULL;
  CREATE INDEX import_rows_by_kid ON import_rows (kid) WHERE kid IS NOT NULL;

  ALTER TABLE meta ADD COLUMN closed_kids TEXT NOT NULL DEFAULT '[]';
  ALTER TABLE meta ADD COLUMN rewrap TEXT;
  `,
  // rule: canonical JSON. by_rule: 1 if the membership comes only from the rule.
  9: `
  ALTER TABLE collections ADD COLUMN rule TEXT;
  ALTER TABLE minion_collections ADD COLUMN by_rule INTEGER NOT NULL DEFAULT 0;
  `,
  // types: canonical JSON. enrolment_ids: a JSON list.
  10: `
  CREATE TABLE services (
    id TEXT NOT NULL PRIMARY KEY,
    types TEXT NOT NULL,
    enrolment_ids TEXT NOT NULL,
    tick INTEGER NOT NULL
  ) STRICT;
  `,
  // 11 to 13 are skipped. Up to 0.7.0, turning reviews on made 10 into 12, and those releases open anything up to 13.
  14: (db) => {
    for (const sql of listMissingParts(db)) db.exec(sql);
  },
  // metadata: see MetadataName. trace: the trace context of the write, as JSON.
  15: `
  CREATE TABLE metadata (name TEXT NOT NULL PRIMARY KEY, value TEXT NOT NULL) STRICT;
  ALTER TABLE outbox ADD COLUMN trace TEXT;
  `,
  16: moveHiddenData,
  17: addAbsentGrains,
  // A new estate has no row in meta yet.
  18: `INSERT INTO metadata SELECT '${RANKED_SINCE_KEY}', CAST(tick AS TEXT) FROM meta`,
  // hidden_pids: a JSON list.
  19: 'ALTER TABLE repositories ADD COLUMN hidden_pids TEXT',
  // names and lookups: JSON lists.
  20: `
  CREATE TABLE secret_uses (
    master TEXT NOT NULL,
    id TEXT NOT NULL,
    epoch TEXT,
    names TEXT NOT NULL,
    day TEXT NOT NULL,
    base_digest TEXT,
    previous_digest TEXT,
    unchecked_at_ms INTEGER,
    lookups TEXT NOT NULL,
    PRIMARY KEY (master, id)
  ) STRICT;
  CREATE INDEX secret_users ON secret_uses (epoch, master, id, names);
  CREATE INDEX unchecked_uses ON secret_uses (master, id) WHERE unchecked_at_ms IS NOT NULL;
  `,
  21: noteExtendedTokensInFile,
  // The row is UNINDEXED_PROPOSALS.
  22: `
  CREATE TABLE kept_places (
    id TEXT NOT NULL PRIMARY KEY,
    proposal_id TEXT NOT NULL,
    key TEXT NOT NULL
  ) STRICT;
  CREATE INDEX kept_places_by_key ON kept_places (key);
  CREATE INDEX kept_places_by_proposal ON kept_places (proposal_id);
  INSERT INTO kept_places SELECT 'unindexed', '', '' FROM proposed LIMIT 1;
  `,
};

/** The schema that this release reads and writes. */
export const SCHEMA_VERSION = Math.max(...Object.keys(MIGRATIONS).map(Number));

/** Runs the migrations after `from`, up to and including `to`. The caller records the new number. */
export function runMigrations(db: Db, from: number, to = SCHEMA_VERSION): void {
  for (const [version, migration] of Object.entries(MIGRATIONS)) {
    if (Number(version) <= from || Number(version) > to) continue;
    if (typeof migration === 'string') db.exec(migration);
    else migration(db);
  }
}
