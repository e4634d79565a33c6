import type { Document } from 'mongodb';
import { ofEach, RECORD_TABLES } from '../records/records.ts';
import { TABLE_NAMES } from './table-names.ts';

/** A `createRole` command; run it in the estate's database. */
export type RoleCommand = {
  createRole: string;
  privileges: { resource: { db: string; collection: string }; actions: string[] }[];
  roles: never[];
} & Document;

type Actions = Partial<Record<keyof typeof TABLE_NAMES, readonly string[]>>;

const ALL = ['find', 'insert', 'update', 'remove'];
const QUEUE = ['find', 'insert', 'remove'];
const KEEP = ['find', 'insert', 'update'];

const API: Actions = {
  ...ofEach(RECORD_TABLES, () => ALL),
  pillars: ALL,
  versions: ALL,
  imports: ALL,
  writers: ALL,
  outbox: QUEUE,
  changes: QUEUE,
  notes: KEEP,
  proposals: ALL,
  answers: KEEP,
  leases: KEEP,
  meta: KEEP,
};

const READ = ['find'];

/** pillar-merger has no access to API tokens, history or the outbox. */
const MERGER: Actions = {
  pillars: READ,
  collections: READ,
  masters: READ,
  minions: READ,
  inventories: READ,
  changes: READ,
  meta: READ,
  tasks: READ,
};

/** The minimum privileges for `openMongoStore` (pillar-api), which also creates collections and indexes. */
export function apiRole(database: string): RoleCommand {
  const make = ['createCollection', 'createIndex', 'listIndexes'];
  const command = roleCommand('colonnade_api', database, API, make);
  // `dbStats` reveals only sizes and counts. The health check needs it to report disk space.
  const actions = ['listCollections', 'dbStats'];
  command.privileges.push({ resource: { db: database, collection: '' }, actions });
  return command;
}

/** The minimum privileges for `openMongoReader` (pillar-merger). */
export function mergerRole(database: string): RoleCommand {
  return roleCommand('colonnade_merger', database, MERGER, []);
}

function roleCommand(name: string, db: string, tables: Actions, more: readonly string[]): RoleCommand {
  const privileges = Object.entries(tables).map(([table, actions]) => ({
    resource: { db, collection: TABLE_NAMES[table as keyof typeof TABLE_NAMES] },
    actions: [...actions, ...more],
  }));
  return { createRole: name, privileges, roles: [] };
}
