// Releases 0.1 to 0.7 all wrote schema 10, but each added tables, columns and indexes to it. Only the file itself
// tells which of them it has.
import type { Db } from '../sqlite/connection.ts';
import { IS_OUTLINE, IS_RELOCATION } from '../sqlite/schema.ts';

/** Keyed by the name of the table, the index or the column (`table.column`). */
const PARTS: Readonly<Record<string, string>> = {
  'masters.serve': 'ALTER TABLE masters ADD COLUMN serve TEXT',
  'tasks.delivery': 'ALTER TABLE tasks ADD COLUMN delivery TEXT',
  'pillars.key_order': 'ALTER TABLE pillars ADD COLUMN key_order TEXT',
  'pillar_versions.key_order': 'ALTER TABLE pillar_versions ADD COLUMN key_order TEXT',
  'import_rows.key_order': 'ALTER TABLE import_rows ADD COLUMN key_order TEXT',
  'services.subscription': 'ALTER TABLE services ADD COLUMN subscription TEXT',
  'services.created_at_ms': 'ALTER TABLE services ADD COLUMN created_at_ms INTEGER',
  'tokens.identity': 'ALTER TABLE tokens ADD COLUMN identity TEXT',
  'tokens.made_by': 'ALTER TABLE tokens ADD COLUMN made_by TEXT',
  'tokens.inventories_of': 'ALTER TABLE tokens ADD COLUMN inventories_of TEXT',
  'tokens.parent_id': 'ALTER TABLE tokens ADD COLUMN parent_id TEXT',
  'tokens.team_roles': 'ALTER TABLE tokens ADD COLUMN team_roles TEXT',
  'tokens.groups': 'ALTER TABLE tokens ADD COLUMN groups TEXT',
  'tokens.makers': 'ALTER TABLE tokens ADD COLUMN makers TEXT',
  former: `CREATE TABLE former (
    id TEXT NOT NULL PRIMARY KEY,
    was TEXT NOT NULL,
    is_deleted INTEGER NOT NULL,
    ended_by TEXT NOT NULL,
    ended_at_ms INTEGER NOT NULL,
    tick INTEGER NOT NULL
  ) STRICT, WITHOUT ROWID`,
  notes:
    'CREATE TABLE notes (id TEXT NOT NULL PRIMARY KEY, reason TEXT NOT NULL, tick INTEGER NOT NULL) STRICT',
  schemas: `CREATE TABLE schemas (
    id TEXT NOT NULL PRIMARY KEY,
    collection_id TEXT,
    name TEXT NOT NULL,
    is_required INTEGER NOT NULL,
    document TEXT NOT NULL,
    updated_by TEXT NOT NULL,
    updated_at_ms INTEGER NOT NULL,
    tick INTEGER NOT NULL
  ) STRICT`,
  repositories: `CREATE TABLE repositories (
    id TEXT NOT NULL PRIMARY KEY,
    owner TEXT NOT NULL,
    owns TEXT NOT NULL,
    trusts TEXT NOT NULL,
    owns_since INTEGER NOT NULL,
    applied_commit TEXT,
    compared_tick INTEGER,
    applied_tick INTEGER,
    tick INTEGER NOT NULL
  ) STRICT`,
  'repositories.team': 'ALTER TABLE repositories ADD COLUMN team TEXT',
  'repositories.scope_ticks': 'ALTER TABLE repositories ADD COLUMN scope_ticks TEXT',
  protections: `CREATE TABLE protections (
    id TEXT NOT NULL PRIMARY KEY,
    collection TEXT,
    approvers TEXT NOT NULL,
    approvals INTEGER NOT NULL,
    via TEXT,
    trusted TEXT NOT NULL,
    on_call TEXT NOT NULL,
    tokens TEXT NOT NULL,
    created_tick INTEGER NOT NULL,
    tick INTEGER NOT NULL
  ) STRICT`,
  'protections.approver_groups': 'ALTER TABLE protections ADD COLUMN approver_groups TEXT',
  proposals: `CREATE TABLE proposals (
    id TEXT NOT NULL PRIMARY KEY,
    state TEXT NOT NULL,
    pids TEXT NOT NULL,
    about TEXT NOT NULL,
    tick INTEGER NOT NULL
  ) STRICT;
  CREATE INDEX proposals_by_state ON proposals (state, id)`,
  proposed:
    'CREATE TABLE proposed (id TEXT NOT NULL PRIMARY KEY, content TEXT NOT NULL, tick INTEGER NOT NULL) STRICT',
  minion_states: `CREATE TABLE minion_states (
    master TEXT NOT NULL,
    id TEXT NOT NULL,
    incarnation TEXT NOT NULL,
    state TEXT NOT NULL,
    asked_at_ms INTEGER,
    pillarenv TEXT,
    fault TEXT,
    code TEXT,
    reason TEXT,
    failed_at_ms INTEGER,
    failed_tick INTEGER,
    served_at_ms INTEGER,
    served_tick INTEGER,
    served_generation TEXT,
    digest TEXT,
    changed_tick INTEGER,
    changed_generation TEXT,
    accepted_generation TEXT,
    is_rejected INTEGER NOT NULL,
    rejected_generation TEXT,
    PRIMARY KEY (master, id)
  ) STRICT, WITHOUT ROWID;
  CREATE INDEX minions_by_state ON minion_states (state, incarnation, fault, master, id, failed_at_ms);
  CREATE INDEX rejected_minions ON minion_states (incarnation, master, id) WHERE is_rejected = 1`,
  reports: `CREATE TABLE reports (
    id TEXT NOT NULL PRIMARY KEY,
    incarnation TEXT NOT NULL,
    seen_at_ms INTEGER,
    served_at_ms INTEGER,
    generation TEXT
  ) STRICT`,
  'reports.refused': 'ALTER TABLE reports ADD COLUMN refused TEXT',
  'reports.kind': 'ALTER TABLE reports ADD COLUMN kind TEXT',
  'reports.expires_at_ms': 'ALTER TABLE reports ADD COLUMN expires_at_ms INTEGER',
  'reports.used_at_ms': 'ALTER TABLE reports ADD COLUMN used_at_ms INTEGER',
  // See rules/write-conflict-claims.ts. Claims are kept as long as the rows of `changes`.
  claims:
    'CREATE TABLE claims (tick INTEGER NOT NULL, claim TEXT NOT NULL, PRIMARY KEY (tick, claim)) STRICT, WITHOUT ROWID',
  'meta.claimed_tick': 'ALTER TABLE meta ADD COLUMN claimed_tick INTEGER',
  'meta.linked_tick': 'ALTER TABLE meta ADD COLUMN linked_tick INTEGER',
  'reports.hosts': 'ALTER TABLE reports ADD COLUMN hosts TEXT',
  'minion_states.known_at_ms': 'ALTER TABLE minion_states ADD COLUMN known_at_ms INTEGER',
  'minion_states.keys': 'ALTER TABLE minion_states ADD COLUMN keys TEXT',
  'minion_states.gone_at_ms': 'ALTER TABLE minion_states ADD COLUMN gone_at_ms INTEGER',
  'minion_states.rekeyed_at_ms': 'ALTER TABLE minion_states ADD COLUMN rekeyed_at_ms INTEGER',
  rekeyed_minions:
    'CREATE INDEX rekeyed_minions ON minion_states (incarnation, master, id) WHERE rekeyed_at_ms IS NOT NULL',
  // 1 for an outline that a user wrote: see hasUserOutline.
  'pillars.has_outline': `
    ALTER TABLE pillars ADD COLUMN has_outline INTEGER GENERATED ALWAYS AS (
      iif(${IS_OUTLINE}, 1, NULL)
    ) VIRTUAL;
    CREATE INDEX pillars_with_outline ON pillars (has_outline, pid) WHERE has_outline IS NOT NULL`,
  // Only the names of policies usually contain a slash, so other writes don't pay for this index.
  pillars_with_slash: `CREATE INDEX pillars_with_slash ON pillars (tgt_type, name) WHERE instr(name, '/') > 0`,
  outlines_by_env: 'CREATE INDEX outlines_by_env ON pillars (pillarenv, tick) WHERE has_outline IS NOT NULL',
  pillar_versions_by_tick:
    'CREATE INDEX pillar_versions_by_tick ON pillar_versions (pillarenv, tick, pid DESC)',
  pillar_versions_by_time:
    'CREATE INDEX pillar_versions_by_time ON pillar_versions (pillarenv, updated_at_ms)',
  relocations_by_tick: `CREATE INDEX relocations_by_tick ON pillar_versions (tick, pid DESC) WHERE ${IS_RELOCATION}`,
  relocations_by_time: `CREATE INDEX relocations_by_time ON pillar_versions (updated_at_ms) WHERE ${IS_RELOCATION}`,
  deletions: "CREATE INDEX deletions ON pillar_versions (pid, name) WHERE op = 'delete'",
  outline_versions: `CREATE INDEX outline_versions ON pillar_versions (pid) WHERE ${IS_OUTLINE}`,
  former_by_tick: 'CREATE INDEX former_by_tick ON former (tick)',
};

/** Returns the statements that the file needs to look as 0.7.0 leaves it. */
export function listMissingParts(db: Db): readonly string[] {
  const rows = db.all<{ name: string }>(`
    SELECT name FROM sqlite_schema WHERE type IN ('table', 'index')
    UNION ALL SELECT t.name || '.' || c.name FROM sqlite_schema t, pragma_table_xinfo(t.name) c WHERE t.type = 'table'`);
  const names = new Set(rows.map(({ name }) => name));
  return Object.entries(PARTS).flatMap(([name, sql]) => (names.has(name) ? [] : [sql]));
}
