/** Entry i migrates the schema from version i to i + 1. Never change a released entry; add a new one instead. */
export const MIGRATIONS: readonly string[] = [
  `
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
  `
  ALTER TABLE pillar_versions ADD COLUMN purged INTEGER NOT NULL DEFAULT 0;
  ALTER TABLE meta ADD COLUMN purge_tick INTEGER NOT NULL DEFAULT 0;
  `,
  // scoped_roles: a JSON list.
  `
  ALTER TABLE tokens ADD COLUMN scoped_roles TEXT NOT NULL DEFAULT '[]';
  ALTER TABLE tokens ADD COLUMN last_used_at_ms INTEGER;
  `,
  `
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
  `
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
  `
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
  `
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
  `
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
  `
  ALTER TABLE collections ADD COLUMN rule TEXT;
  ALTER TABLE minion_collections ADD COLUMN by_rule INTEGER NOT NULL DEFAULT 0;
  `,
  // types: canonical JSON. enrolment_ids: a JSON list.
  `
  CREATE TABLE services (
    id TEXT NOT NULL PRIMARY KEY,
    types TEXT NOT NULL,
    enrolment_ids TEXT NOT NULL,
    tick INTEGER NOT NULL
  ) STRICT;
  `,
];

/**
 * The schema version that this release reads and writes. It must stay at 10, because earlier releases refuse a higher
 * version and run alongside this one during an upgrade. Put anything new in SCHEMA_ADDITIONS.
 */
export const SCHEMA_VERSION = MIGRATIONS.length;

/** The conditions of partial indexes, which a query must repeat literally. */
export const IS_RELOCATION = "op IN ('move', 'restore')";
export const IS_OUTLINE = `is_secret = 1 AND instr(value, '"$outline":"{\\"hidden') > 0`;

/** The tables, columns (`table.column`) and indexes added after schema 10. Each is created if it is missing. */
export const SCHEMA_ADDITIONS: Readonly<Record<string, string>> = {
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
