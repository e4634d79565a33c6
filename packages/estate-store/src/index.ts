export type { ArchiveTable } from './copy/archive.ts';
export { type CopyOptions, type CopyReport, copyStore } from './copy/copy-store.ts';
export type { MongoInspection } from './mongo/inspect.ts';
export { inspectMongo, openMongoReader, openMongoStore } from './mongo/on-demand.ts';
export { clientOptions as checkMongoPlace } from './mongo/options.ts';
export { apiRole, mergerRole, type RoleCommand } from './mongo/roles.ts';
export type { MongoStoreOptions } from './mongo/store.ts';
export type { WriteBatch, WriteResult } from './mutations/batch.ts';
export type { ImportChange } from './mutations/import.ts';
export type { Mutation } from './mutations/mutations.ts';
export type { MinionNotes } from './mutations/note-minions.ts';
export type { Deferred, DeferredMove, DeferredUnseal } from './mutations/pillars.ts';
export type { ProtectionDraft } from './mutations/protections.ts';
export type { RepositoryDraft } from './mutations/reviews.ts';
export type { SchemaDraft } from './mutations/schemas.ts';
export type { TaskCopy, TaskDraft } from './mutations/tasks.ts';
export type { Expect, PillarDraft } from './mutations/tx.ts';
export { wholeRecord } from './mutations/whole-record.ts';
export { type EstatePlace, openEstateReader, openEstateStore, parsePlace } from './place.ts';
export type * from './port.ts';
export * from './port-bulk.ts';
export type * from './port-history.ts';
export type * from './port-keys.ts';
export type { StateFilter } from './reads/minion-states.ts';
export type { MinionFilter } from './reads/records.ts';
export type { RecordsWithHistory, State } from './records/former.ts';
export { type HostReport, type MasterHosts, readHosts } from './records/master-hosts.ts';
export type { MinionStateRow, RefusedMinion, ReportRow } from './records/minion-states.ts';
export type * from './records/pillars.ts';
export { deferredOf, type Proposed, readProposed, writeProposed } from './records/proposed.ts';
export type * from './records/records.ts';
export { TASK_STATES } from './records/records.ts';
export type * from './records/traces.ts';
export { type Basis, CLAIM_ALL, LINK } from './rules/claims.ts';
export { digestInventory } from './rules/inventory-digest.ts';
export { kidsOf } from './rules/key-use.ts';
export { joinMemberships, namedCollections } from './rules/memberships.ts';
export { findLacking } from './rules/minion-state.ts';
export { type Page, splitMinionKey } from './rules/page.ts';
export {
  type Clearance,
  checkProtectedRules,
  createSubtrees,
  findHits,
  HeldError,
  type Pass,
} from './rules/protection.ts';
export { checkNextState, isEndState, isLiveTask } from './rules/task.ts';
export { trustedNames } from './rules/trust.ts';
export { openSqliteSource } from './sqlite/archive.ts';
export { openSqliteReader, openSqliteStore, type SqliteStoreOptions } from './sqlite/store.ts';
export { findSqliteFault } from './sqlite/version.ts';
