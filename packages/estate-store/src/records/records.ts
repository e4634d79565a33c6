import type {
  ProposalState,
  RepositoryScope,
  RepositoryTrust,
  ScopedRole,
  SignInIdentity,
  TeamRole,
} from '@colonnade/contracts';
import type {
  CollectionRecord,
  InventoryRecord,
  MasterRecord,
  MinionRecord,
  TaskRecord,
} from '@colonnade/contracts/records';
import type { Value } from '@colonnade/value';
import type { OutboxRow, PreviousStateRow, SavedResponse, StoredLease, TickNoteRow } from './bookkeeping.ts';
import type { KeptPlaceRow } from './kept-places.ts';
import type { MinionStateRow } from './minion-states.ts';
import type { PillarRecord, PillarVersion, VersionMetadata } from './pillars.ts';
import type { EvidenceReportRow } from './reports.ts';
import type { SecretUseRow } from './secret-uses.ts';

/**
 * The single definition of what an estate stores: first the records, then how each field is stored. Columns, documents,
 * copies and privileges are derived from it. The types of the records that the merge reads come from `contracts`.
 */

export type { TaskState } from '@colonnade/contracts';
export type {
  CollectionRecord,
  InventoryRecord,
  MasterRecord,
  MinionRecord,
  TaskRecord,
  TaskTargets,
} from '@colonnade/contracts/records';

export type Role = 'viewer' | 'editor' | 'secret-reader' | 'auditor' | 'admin';

export type ApiTokenRecord = {
  id: string;
  /** Hex SHA-256 of the whole token; the token has 256 random bits, so no salt is needed. */
  hash: string;
  sub: string;
  /** Roles that apply to the whole estate. */
  roles: readonly Role[];
  /** Roles that apply to a part of the estate. */
  scopedRoles: readonly ScopedRole[];
  /** Roles in teams. */
  teamRoles?: readonly TeamRole[];
  /** For a person's sign-in, their groups at the issuer that a role line names. */
  groups?: readonly string[];
  /** The master whose inventories this token may send. It has no roles. */
  inventoriesOf?: string;
  createdAtMs: number;
  expiresAtMs: number | undefined;
  /** Updated occasionally, without advancing the clock. See `recordTokenUse`. */
  lastUsedAtMs: number | undefined;
  /** The person or job that signed in through an issuer. Absent if the token did not come from such a sign-in. */
  identity?: SignInIdentity;
  /** The signed-in person who created this token, either directly or through a chain of tokens. */
  madeBy?: SignInIdentity;
  /** The API token that was exchanged for this sign-in. */
  parentId?: string;
  /** The chain of tokens that led to this one, serialized by pillar-api. */
  makers?: string;
  tick: number;
};

export type TaskTemplateRecord = {
  id: string;
  name: string;
  /** A JSON Schema. The store does not validate it. */
  schema: Value;
  createdBy: string;
  updatedBy: string;
  /** Milliseconds since the epoch. */
  createdAtMs: number;
  updatedAtMs: number;
  tick: number;
};

export type OutsideServiceRecord = {
  id: string;
  /** The event types that the service may publish. The store does not interpret them. */
  types: Value;
  /** The IDs of the currently valid enrollments. */
  enrolmentIds: readonly string[];
  /** The events that the service receives, serialized by pillar-api. */
  subscription?: string;
  /** Separates the service's events from those of a deleted one with its ID. Absent if it is unknown. */
  createdAtMs?: number;
  tick: number;
};

/**
 * `collections` and `minions` are copied from the team's declaration when an admin sets the repository. If they followed
 * the settings, files that were pulled earlier would delete whatever the team gains.
 */
type RepositoryTeam = {
  name: string;
  collections: readonly string[];
  minions: readonly string[];
  trusts: readonly RepositoryTrust[];
};

/** A folder in git whose files define the contents of some scopes. */
export type RepositoryRecord = {
  id: string;
  /** The user who owns the collection trees that the repository's files create. */
  owner: string;
  owns: readonly RepositoryScope[];
  trusts: readonly RepositoryTrust[];
  /** Set for a team's repository. `owns` and `trusts` are then empty. */
  team?: RepositoryTeam | undefined;
  /** The tick at which the repository got its current scopes. Files that were pulled earlier may lack some of them. */
  ownsSince: number;
  /** When it got each scope in `owns`. */
  scopeTicks: readonly (RepositoryScope & { since: number })[];
  /** The last applied commit. `comparedTick` and `appliedTick` are set along with it. */
  appliedCommit?: string;
  /** The tick of the estate that the commit was compared with. */
  comparedTick?: number;
  appliedTick?: number;
  /** The hidden pillars that the last applied commit contained, sorted. Missing if that was not recorded. */
  hiddenPids?: readonly string[];
  tick: number;
};

/** Requires approval for changes that affect certain minions. Users are listed by name. */
export type ProtectionRecord = {
  id: string;
  /** The protection covers the members of this collection and its descendants, or all minions if absent. */
  collection?: string;
  approvers: readonly string[];
  /** Groups whose members may approve too. */
  approverGroups?: readonly string[];
  approvals: number;
  /** The repository whose CI needs no approval. */
  via?: string;
  /** Users who may make routine changes without approval. */
  trusted: readonly string[];
  onCall: readonly string[];
  /** API tokens that count as separate users, even though they were created after the protection. */
  tokens: readonly string[];
  createdTick: number;
  tick: number;
};

/** A write that is or was waiting for approval. */
export type ProposalRecord = {
  /** Later proposals have greater ids. */
  id: string;
  state: ProposalState;
  /** The existing pillars that the proposal changes. */
  pids: readonly string[];
  /** The author, reason and approvals, serialized by pillar-api. */
  about: string;
  tick: number;
};

/**
 * The content of an open proposal, or the part of it that a closed one keeps, under the proposal's ID. It is stored
 * separately so that listing proposals reads no values.
 */
export type ProposalContentRow = { id: string; content: string; tick: number };

/** The required shape of one merged pillar, for the minions of `base` or of a collection. */
export type SchemaRecord = {
  /** Derived from the collection and the name by `formatSchemaId`. */
  id: string;
  /** Undefined for a schema in `base`. */
  collectionId: string | undefined;
  name: string;
  isRequired: boolean;
  /** The JSON Schema, as JSON text. The store never evaluates it. */
  document: string;
  updatedBy: string;
  /** Milliseconds since the epoch. */
  updatedAtMs: number;
  tick: number;
};

/** The records that are all stored the same way: whole, under a key, with the tick of their last change. */
export type RecordByTable = {
  collections: CollectionRecord;
  masters: MasterRecord;
  minions: MinionRecord;
  tokens: ApiTokenRecord;
  templates: TaskTemplateRecord;
  tasks: TaskRecord;
  inventories: InventoryRecord;
  services: OutsideServiceRecord;
  schemas: SchemaRecord;
  repositories: RepositoryRecord;
  protections: ProtectionRecord;
  proposals: ProposalRecord;
  proposed: ProposalContentRow;
  kept_places: KeptPlaceRow;
  former: PreviousStateRow;
  notes: TickNoteRow;
  minion_states: MinionStateRow;
  reports: EvidenceReportRow;
  secret_uses: SecretUseRow;
};

/** Everything that makes up an estate, apart from its clock. */
export type RowByTable = RecordByTable & {
  pillars: PillarRecord;
  versions: PillarVersion;
  /** A view of the versions without their values. */
  marks: VersionMetadata;
  outbox: OutboxRow;
  answers: SavedResponse;
  leases: StoredLease;
  /** A view of the leases that is used for copying. Only the fence is copied, because it must never decrease. */
  fences: Pick<StoredLease, 'name' | 'fence'>;
};
export type Table = keyof RowByTable;
export type RecordTable = keyof RecordByTable;

/**
 * How a field is stored. `json` is a value as canonical text, which is never searched. `value` is a pillar's value,
 * which other programs may read. `minions` is a list of `master/id`. `plain` holds objects of strings. `count` is a
 * small number, and `number` may be large. The suffix `?` allows undefined, and `??` omits the field from the record
 * when it is unset.
 */
export type FieldKind =
  ('text' | 'number' | 'count' | 'flag' | 'time') | ('list' | 'plain' | 'minions' | 'json' | 'value');
type Field = FieldKind | `${FieldKind}?` | `${FieldKind}??`;
/** Unlike `keyof`, includes the fields that only some members of a union have. */
type FieldName<Row> = Row extends unknown ? keyof Row : never;

const writeFields = {
  createdBy: 'text',
  updatedBy: 'text',
  createdAtMs: 'time',
  updatedAtMs: 'time',
} as const;
const locationFields = { tgtType: 'text', tgtId: 'text', name: 'text', pillarenv: 'text' } as const;
const pillarFields = {
  ...locationFields,
  value: 'value',
  isSecret: 'flag',
  ...writeFields,
  pid: 'text',
  tick: 'number',
} as const;

/** Fields are listed in document order. Columns and document fields use these names in snake case. */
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
    teamRoles: 'plain??',
    groups: 'list??',
    createdAtMs: 'time',
    expiresAtMs: 'time?',
    lastUsedAtMs: 'time?',
    identity: 'plain??',
    madeBy: 'plain??',
    inventoriesOf: 'text??',
    parentId: 'text??',
    makers: 'text??',
    tick: 'number',
  },
  pillars: pillarFields,
  versions: { ...pillarFields, op: 'text', purged: 'flag' },
  outbox: {
    tick: 'number',
    index: 'count',
    timeMs: 'time',
    type: 'text',
    subject: 'text',
    data: 'json',
    trace: 'plain??',
  },
  answers: { scope: 'text', fingerprint: 'text', response: 'json', tick: 'number', expiresAtMs: 'time' },
  fences: { name: 'text', fence: 'count' },
  templates: { id: 'text', name: 'text', schema: 'json', ...writeFields, tick: 'number' },
  tasks: {
    id: 'text',
    templateId: 'text',
    state: 'text',
    minions: 'minions',
    collections: 'list',
    expiresAtMs: 'time?',
    endedAtMs: 'time?',
    delivery: 'text??',
    ...writeFields,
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
  services: {
    id: 'text',
    types: 'json',
    enrolmentIds: 'list',
    subscription: 'text??',
    createdAtMs: 'time??',
    tick: 'number',
  },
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
    team: 'plain??',
    ownsSince: 'number',
    scopeTicks: 'plain??',
    appliedCommit: 'text??',
    comparedTick: 'number??',
    appliedTick: 'number??',
    // A `list` would read an empty one as missing.
    hiddenPids: 'plain??',
    tick: 'number',
  },
  protections: {
    id: 'text',
    collection: 'text??',
    approvers: 'list',
    approverGroups: 'list??',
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
  kept_places: { id: 'text', proposalId: 'text', key: 'text' },
  former: {
    id: 'text',
    was: 'text',
    isDeleted: 'flag',
    endedBy: 'text',
    endedAtMs: 'time',
    tick: 'number',
  },
  notes: { id: 'text', reason: 'text', tick: 'number' },
  minion_states: {
    master: 'text',
    id: 'text',
    incarnation: 'text',
    state: 'text',
    askedAtMs: 'time??',
    pillarenv: 'text??',
    fault: 'text??',
    code: 'text??',
    reason: 'text??',
    failedAtMs: 'time??',
    failedTick: 'number??',
    servedAtMs: 'time??',
    servedTick: 'number??',
    servedGeneration: 'text??',
    digest: 'text??',
    changedTick: 'number??',
    changedGeneration: 'text??',
    acceptedGeneration: 'text??',
    isRejected: 'flag',
    rejectedGeneration: 'text??',
    knownAtMs: 'time??',
    keys: 'text??',
    goneAtMs: 'time??',
    rekeyedAtMs: 'time??',
  },
  reports: {
    id: 'text',
    incarnation: 'text',
    hosts: 'text??',
    seenAtMs: 'time??',
    servedAtMs: 'time??',
    generation: 'text??',
    refused: 'text??',
    kind: 'text??',
    expiresAtMs: 'time??',
    usedAtMs: 'time??',
  },
  secret_uses: {
    master: 'text',
    id: 'text',
    epoch: 'text??',
    names: 'list',
    day: 'text',
    baseDigest: 'text??',
    previousDigest: 'text??',
    uncheckedAtMs: 'time??',
    lookups: 'plain',
  },
  marks: {
    ...locationFields,
    isSecret: 'flag',
    updatedAtMs: 'time',
    pid: 'text',
    tick: 'number',
    op: 'text',
    purged: 'flag',
  },
  leases: { name: 'text', holder: 'text', fence: 'count', expiresAtMs: 'time' },
} as const satisfies { readonly [T in Table]: { readonly [F in FieldName<RowByTable[T]>]: Field } };

type Fields = { [T in Table]: { [F in keyof (typeof TABLES)[T]]: (typeof TABLES)[T][F] } };
type JsonFieldNames<T> = { [F in keyof T]: T[F] extends 'json' ? F : never }[keyof T];
/** Fields with these names are stored as text in every table. */
export type JsonFieldName = { [T in Table]: JsonFieldNames<Fields[T]> }[Table];

export const ALL_TABLES = Object.keys(TABLES) as readonly Table[];

/** The fields that identify and order each table's rows. The default is `id`. */
const KEY_FIELDS: { readonly [T in Table]?: readonly string[] } = {
  minions: ['master', 'id'],
  inventories: ['master', 'id'],
  minion_states: ['master', 'id'],
  secret_uses: ['master', 'id'],
  pillars: ['pid'],
  versions: ['pid', 'tick'],
  marks: ['pid', 'tick'],
  outbox: ['tick', 'index'],
  answers: ['scope'],
  leases: ['name'],
  fences: ['name'],
};
export const getKeyFields = (table: Table): readonly string[] => KEY_FIELDS[table] ?? ['id'];

export const RECORD_TABLES = ALL_TABLES.filter((table): table is RecordTable =>
  getKeyFields(table).includes('id'),
);

/** A field's definition in the form that the adapters use. */
export type FieldDefinition = {
  name: string;
  column: string;
  kind: FieldKind;
  /** How the field appears in a record when nothing is stored. */
  missing: 'never' | 'undefined' | 'left out';
};

export const TABLE_FIELDS = objectFromKeys(ALL_TABLES, (table) =>
  Object.entries(TABLES[table]).map(([name, field]: [string, Field]): FieldDefinition => {
    const missing = field.endsWith('??') ? 'left out' : field.endsWith('?') ? 'undefined' : 'never';
    return { name, column: snakeCase(name), kind: field.replaceAll('?', '') as FieldKind, missing };
  }),
);

/** Returns a row's key as a string: an ID, or `master/id`. */
export function getRowKey(table: Table, row: object): string {
  return getKeyFields(table)
    .map((name) => (row as Record<string, string>)[name])
    .join('/');
}

export function snakeCase(name: string): string {
  return name.replace(/[A-Z]/gu, (letter) => `_${letter.toLowerCase()}`);
}

export function objectFromKeys<K extends string, V>(
  keys: readonly K[],
  getValue: (key: K) => V,
): { readonly [T in K]: V } {
  return Object.fromEntries(keys.map((key) => [key, getValue(key)])) as { [T in K]: V };
}
