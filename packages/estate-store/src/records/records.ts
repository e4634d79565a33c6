import type {
  ProposalState,
  RepositoryScope,
  RepositoryTrust,
  ScopedRole,
  SignInIdentity,
} from '@colonnade/contracts';
import type { Value } from '@colonnade/value';
import type { PillarRecord, PillarVersion, VersionMark } from './pillars.ts';
import type { FormerRow, KeptAnswer, Lease, NoteRow, OutboxRow } from './traces.ts';

/**
 * The one description of what an estate keeps: first the records, then how each of their fields is kept. Columns, documents,
 * copies and rights follow from it.
 */

export type CollectionRecord = {
  id: string;
  name: string;
  parentId: string | undefined;
  /** User sub; the whole tree below a root collection has one owner. */
  owner: string;
  /** Canonical JSON of the rule that makes minions members; absent: there is none. */
  rule?: string;
  tick: number;
};

export type MasterRecord = {
  /** The logical master id; a failover group shares one. */
  id: string;
  /** Plain environments its minions may ask for, beside `base`. */
  envs: readonly string[];
  /** jti of the tokens that are valid now. */
  tokenIds: readonly string[];
  onUnknownMinion: 'register' | 'refuse';
  /** Its minions get only what their hooks accepted. Absent: they get the present pillars. */
  serve?: 'generation';
  tick: number;
};

export type MinionRecord = {
  master: string;
  id: string;
  /** Direct memberships, those by rule (`byRule`; absent: none) before those by name: a later one wins. */
  collections: readonly string[];
  byRule?: readonly string[];
  registeredBy: string;
  tick: number;
};

export type Role = 'viewer' | 'editor' | 'secret-reader' | 'auditor' | 'admin';

export type ApiTokenRecord = {
  id: string;
  /** Hex SHA-256 of the whole token; the token has 256 random bits, so no salt is needed. */
  hash: string;
  sub: string;
  /** For the whole estate. */
  roles: readonly Role[];
  /** For parts of it. */
  scopedRoles: readonly ScopedRole[];
  createdAtMs: number;
  expiresAtMs: number | undefined;
  /** Written now and then, outside of the clock: see `noteTokenUse`. */
  lastUsedAtMs: number | undefined;
  /** This person or job signed in at an issuer. Absent: the token is no such sign-in. */
  identity?: SignInIdentity;
  /** This signed-in person created the token, or the first token that led to it. */
  madeBy?: SignInIdentity;
  /** The API token that was traded for this sign-in. */
  parentId?: string;
  /** The tokens that led to this one, as text that pillar-api reads. */
  makers?: string;
  tick: number;
};

export type TemplateRecord = {
  id: string;
  /** For people. */
  name: string;
  /** A JSON Schema; what is one is for the caller to say. */
  schema: Value;
  createdBy: string;
  updatedBy: string;
  /** Milliseconds since the epoch. */
  createdAtMs: number;
  updatedAtMs: number;
  tick: number;
};

export const TASK_STATES = ['created', 'running', 'succeeded', 'failed', 'cancelled'] as const;
export type TaskState = (typeof TASK_STATES)[number];

/** The targets of a task: minions by name, and the members of these collections and of their descendants. */
export type TaskTargets = {
  minions: readonly { master: string; id: string }[];
  collections: readonly string[];
};

export type TaskRecord = TaskTargets & {
  id: string;
  templateId: string;
  state: TaskState;
  createdBy: string;
  updatedBy: string;
  /** Milliseconds since the epoch. */
  createdAtMs: number;
  updatedAtMs: number;
  /** From then on nobody gets its pillars, whatever its state; undefined: as long as it has not ended. */
  expiresAtMs: number | undefined;
  /** When it came to one of the states that are an end. */
  endedAtMs: number | undefined;
  /** Which token its minions get, as text that pillar-api reads. Absent: none. */
  delivery?: string;
  tick: number;
};

export type InventoryRecord = {
  master: string;
  /** The minion's id. */
  id: string;
  facts: Value;
  receivedBy: string;
  /** Milliseconds since the epoch. */
  receivedAtMs: number;
  /** Its minion is registered with the master. False: it waits for somebody to accept it. */
  accepted: boolean;
  /** The tick at which it was last received or accepted. */
  tick: number;
};

export type ServiceRecord = {
  /** Its name. */
  id: string;
  /** What it may publish; what that says is for the caller. */
  types: Value;
  /** Ids of the enrolments that count now. */
  enrolmentIds: readonly string[];
  /** What it receives, as text that pillar-api reads. */
  subscription?: string;
  tick: number;
};

/** A folder in git whose files say what some scopes hold. */
export type RepositoryRecord = {
  id: string;
  /** The user who owns the trees of collections that its files create. */
  owner: string;
  owns: readonly RepositoryScope[];
  trusts: readonly RepositoryTrust[];
  /** The tick at which it got the scopes that it has now. Files that were pulled earlier may lack some. */
  ownsSince: number;
  /** The last applied commit. The two ticks come with it. */
  appliedCommit?: string;
  /** The clock of the estate with which that commit was compared. */
  comparedTick?: number;
  appliedTick?: number;
  tick: number;
};

/** What some minions get changes only with approvals. Users stand here by their names. */
export type ProtectionRecord = {
  id: string;
  /** It covers the members of this collection and of all below it. Absent: all minions. */
  collection?: string;
  approvers: readonly string[];
  approvals: number;
  /** The repository whose CI needs no approval. */
  via?: string;
  /** They may make routine changes. */
  trusted: readonly string[];
  onCall: readonly string[];
  /** API tokens that count under their own names, although they are younger than the protection. */
  tokens: readonly string[];
  createdTick: number;
  tick: number;
};

/** A write that waits for approvals, or has waited. */
export type ProposalRecord = {
  /** Later proposals have greater ids. */
  id: string;
  state: ProposalState;
  /** The stored pillars that it changes. */
  pids: readonly string[];
  /** Its author, reason and approvals, as text that pillar-api reads. */
  about: string;
  tick: number;
};

/** What an open proposal would write, under its id. It stands apart, so that lists do not read values. */
export type ProposedRow = { id: string; content: string; tick: number };

/** What the merged pillar of one name must be, for the minions of `base` or of a collection. */
export type SchemaRecord = {
  /** `schemaIdOf` its collection and its name. */
  id: string;
  /** Undefined: it stands in `base`. */
  collectionId: string | undefined;
  name: string;
  isRequired: boolean;
  /** The JSON Schema, as JSON. The store runs none. */
  document: string;
  updatedBy: string;
  /** Milliseconds since the epoch. */
  updatedAtMs: number;
  tick: number;
};

/** What is kept alike: by a key, whole, with the tick of its last change. */
export type Records = {
  collections: CollectionRecord;
  masters: MasterRecord;
  minions: MinionRecord;
  tokens: ApiTokenRecord;
  templates: TemplateRecord;
  tasks: TaskRecord;
  inventories: InventoryRecord;
  services: ServiceRecord;
  schemas: SchemaRecord;
  repositories: RepositoryRecord;
  protections: ProtectionRecord;
  proposals: ProposalRecord;
  proposed: ProposedRow;
  former: FormerRow;
  notes: NoteRow;
};

/** All that makes an estate, beside its clock. */
export type RowOf = Records & {
  pillars: PillarRecord;
  versions: PillarVersion;
  /** The versions again, without their values. */
  marks: VersionMark;
  outbox: OutboxRow;
  answers: KeptAnswer;
  leases: Lease;
  /** A copy keeps only the fence of a lease, which must never go down. */
  fences: Pick<Lease, 'name' | 'fence'>;
};
export type Table = keyof RowOf;
export type RecordTable = keyof Records;

/**
 * How a field is kept. `json`: a value as canonical text, which nobody searches in. `value`: that of a pillar, which
 * others may read. `minions`: as `master/id`. `plain`: objects of text. `count`: a small number, `number`: also a large one.
 * With `?` it may be undefined; with `??` it is left out of the record then.
 */
export type Kind =
  | ('text' | 'number' | 'count' | 'flag' | 'time')
  | ('list' | 'plain' | 'minions' | 'json' | 'value');
type Field = Kind | `${Kind}?` | `${Kind}??`;

const written = { createdBy: 'text', updatedBy: 'text', createdAtMs: 'time', updatedAtMs: 'time' } as const;
const place = { tgtType: 'text', tgtId: 'text', name: 'text', pillarenv: 'text' } as const;
const pillar = {
  ...place,
  value: 'value',
  isSecret: 'flag',
  ...written,
  pid: 'text',
  tick: 'number',
} as const;

/** In the order in which documents have their fields. Columns and fields are called as these, in snake case. */
const TABLES = {
  collections: { id: 'text', name: 'text', parentId: 'text?', owner: 'text', rule: 'text??', tick: 'number' },
  masters: {
    id: 'text',
    envs: 'list',
    tokenIds: 'list',
    onUnknownMinion: 'text',
    serve: 'text??',
    tick: 'number',
  },
  minions: {
    master: 'text',
    id: 'text',
    collections: 'list',
    byRule: 'list??',
    registeredBy: 'text',
    tick: 'number',
  },
  tokens: {
    id: 'text',
    hash: 'text',
    sub: 'text',
    roles: 'list',
    scopedRoles: 'plain',
    createdAtMs: 'time',
    expiresAtMs: 'time?',
    lastUsedAtMs: 'time?',
    identity: 'plain??',
    madeBy: 'plain??',
    parentId: 'text??',
    makers: 'text??',
    tick: 'number',
  },
  pillars: pillar,
  versions: { ...pillar, op: 'text', purged: 'flag' },
  outbox: { tick: 'number', index: 'count', timeMs: 'time', type: 'text', subject: 'text', data: 'json' },
  answers: { scope: 'text', fingerprint: 'text', response: 'json', tick: 'number', expiresAtMs: 'time' },
  fences: { name: 'text', fence: 'count' },
  templates: { id: 'text', name: 'text', schema: 'json', ...written, tick: 'number' },
  tasks: {
    id: 'text',
    templateId: 'text',
    state: 'text',
    minions: 'minions',
    collections: 'list',
    expiresAtMs: 'time?',
    endedAtMs: 'time?',
    delivery: 'text??',
    ...written,
    tick: 'number',
  },
  inventories: {
    master: 'text',
    id: 'text',
    facts: 'json',
    receivedBy: 'text',
    accepted: 'flag',
    receivedAtMs: 'time',
    tick: 'number',
  },
  services: { id: 'text', types: 'json', enrolmentIds: 'list', subscription: 'text??', tick: 'number' },
  schemas: {
    id: 'text',
    collectionId: 'text?',
    name: 'text',
    isRequired: 'flag',
    document: 'text',
    updatedBy: 'text',
    updatedAtMs: 'time',
    tick: 'number',
  },
  repositories: {
    id: 'text',
    owner: 'text',
    owns: 'plain',
    trusts: 'plain',
    ownsSince: 'number',
    appliedCommit: 'text??',
    comparedTick: 'number??',
    appliedTick: 'number??',
    tick: 'number',
  },
  protections: {
    id: 'text',
    collection: 'text??',
    approvers: 'list',
    approvals: 'count',
    via: 'text??',
    trusted: 'list',
    onCall: 'list',
    tokens: 'list',
    createdTick: 'number',
    tick: 'number',
  },
  proposals: { id: 'text', state: 'text', pids: 'list', about: 'text', tick: 'number' },
  proposed: { id: 'text', content: 'text', tick: 'number' },
  former: {
    id: 'text',
    was: 'text',
    isDeleted: 'flag',
    endedBy: 'text',
    endedAtMs: 'time',
    tick: 'number',
  },
  notes: { id: 'text', reason: 'text', tick: 'number' },
  marks: {
    ...place,
    isSecret: 'flag',
    updatedAtMs: 'time',
    pid: 'text',
    tick: 'number',
    op: 'text',
    purged: 'flag',
  },
  leases: { name: 'text', holder: 'text', fence: 'count', expiresAtMs: 'time' },
} as const satisfies { readonly [T in Table]: { readonly [F in keyof Required<RowOf[T]>]: Field } };

type Fields = { [T in Table]: { [F in keyof (typeof TABLES)[T]]: (typeof TABLES)[T][F] } };
type JsonFieldOf<T> = { [F in keyof T]: T[F] extends 'json' ? F : never }[keyof T];
/** Fields with these names are kept as text, in every table. */
export type JsonField = { [T in Table]: JsonFieldOf<Fields[T]> }[Table];

export const ALL_TABLES = Object.keys(TABLES) as readonly Table[];

/** The fields that tell one row of a table from another, and its order; `id` where nothing else is said. */
const KEYS: { readonly [T in Table]?: readonly string[] } = {
  minions: ['master', 'id'],
  inventories: ['master', 'id'],
  pillars: ['pid'],
  versions: ['pid', 'tick'],
  marks: ['pid', 'tick'],
  outbox: ['tick', 'index'],
  answers: ['scope'],
  leases: ['name'],
  fences: ['name'],
};
export const keyFieldsOf = (table: Table): readonly string[] => KEYS[table] ?? ['id'];

export const RECORD_TABLES = ALL_TABLES.filter((table): table is RecordTable =>
  keyFieldsOf(table).includes('id'),
);

/** A field as adapters need it. */
export type StoredField = {
  name: string;
  column: string;
  kind: Kind;
  /** What a record says where nothing is stored. */
  missing: 'never' | 'undefined' | 'left out';
};

export const FIELDS = ofEach(ALL_TABLES, (table) =>
  Object.entries(TABLES[table]).map(([name, field]: [string, Field]): StoredField => {
    const missing = field.endsWith('??') ? 'left out' : field.endsWith('?') ? 'undefined' : 'never';
    return { name, column: snakeCase(name), kind: field.replaceAll('?', '') as Kind, missing };
  }),
);

/** The record that holds a key, where keys are text: an id, or `master/id`. */
export function keyOf(table: Table, row: object): string {
  return keyFieldsOf(table)
    .map((name) => (row as Record<string, string>)[name])
    .join('/');
}

export function snakeCase(name: string): string {
  return name.replace(/[A-Z]/gu, (letter) => `_${letter.toLowerCase()}`);
}

/** One of something for each of these. */
export function ofEach<K extends string, V>(
  keys: readonly K[],
  make: (key: K) => V,
): { readonly [T in K]: V } {
  return Object.fromEntries(keys.map((key) => [key, make(key)])) as { [T in K]: V };
}
