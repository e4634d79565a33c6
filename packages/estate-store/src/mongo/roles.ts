import type { Document } from 'mongodb';
import { objectFromKeys, RECORD_TABLES } from '../records/records.ts';
import { COLLECTION_NAME_BY_TABLE } from './table-names.ts';

/** A `createRole` command; run it in the estate's database. */
export type CreateRoleCommand = {
  createRole: string;
  privileges: { resource: { db: string; collection: string }; actions: string[] }[];
  roles: never[];
} & Document;

type Actions = Partial<Record<keyof typeof COLLECTION_NAME_BY_TABLE, readonly string[]>>;

const ALL_ACTIONS = ['find', 'insert', 'update', 'remove'];
const QUEUE_ACTIONS = ['find', 'insert', 'remove'];
const NO_REMOVE_ACTIONS = ['find', 'insert', 'update'];

const API_ACTIONS: Actions = {
  ...objectFromKeys(RECORD_TABLES, () => ALL_ACTIONS),
  pillars: ALL_ACTIONS,
  versions: ALL_ACTIONS,
  imports: ALL_ACTIONS,
  writers: ALL_ACTIONS,
  outbox: QUEUE_ACTIONS,
  changes: QUEUE_ACTIONS,
  notes: NO_REMOVE_ACTIONS,
  proposals: ALL_ACTIONS,
  answers: NO_REMOVE_ACTIONS,
  leases: NO_REMOVE_ACTIONS,
  meta: NO_REMOVE_ACTIONS,
};

const READ_ACTIONS = ['find'];

/** pillar-merger has no access to API tokens, history or the outbox. */
const MERGER_ACTIONS: Actions = {
  pillars: READ_ACTIONS,
  collections: READ_ACTIONS,
  masters: READ_ACTIONS,
  minions: READ_ACTIONS,
  inventories: READ_ACTIONS,
  changes: READ_ACTIONS,
  meta: READ_ACTIONS,
  tasks: READ_ACTIONS,
  minion_states: READ_ACTIONS,
  secret_uses: READ_ACTIONS,
};

/** The minimum privileges for `openMongoStore` (pillar-api), which also creates collections and indexes. */
export function buildApiRole(database: string): CreateRoleCommand {
  const setupActions = ['createCollection', 'createIndex', 'listIndexes'];
  const command = buildRoleCommand('colonnade_api', database, API_ACTIONS, setupActions);
  // `dbStats` reveals only sizes and counts. The health check needs it to report disk space.
  const actions = ['listCollections', 'dbStats'];
  command.privileges.push({ resource: { db: database, collection: '' }, actions });
  return command;
}

/** The minimum privileges for `openMongoReader` (pillar-merger). */
export function buildMergerRole(database: string): CreateRoleCommand {
  return buildRoleCommand('colonnade_merger', database, MERGER_ACTIONS, []);
}

function buildRoleCommand(
  name: string,
  db: string,
  tables: Actions,
  extraActions: readonly string[],
): CreateRoleCommand {
  const privileges = Object.entries(tables).map(([table, actions]) => ({
    resource: { db, collection: COLLECTION_NAME_BY_TABLE[table as keyof typeof COLLECTION_NAME_BY_TABLE] },
    actions: [...actions, ...extraActions],
  }));
  return { createRole: name, privileges, roles: [] };
}
