export type { ArchiveTable } from './copy/archive.ts';
export { type CopyOptions, type CopyReport, copyStore } from './copy/copy-store.ts';
export { type EstateLocation, openEstateReader, openEstateStore, parseEstateLocation } from './location.ts';
export type { MongoInspection } from './mongo/inspect.ts';
export { inspectMongo, openMongoReader, openMongoStore } from './mongo/on-demand.ts';
export { buildClientOptions as assertValidMongoOptions } from './mongo/options.ts';
export { buildApiRole, buildMergerRole, type RoleCommand } from './mongo/roles.ts';
export type { MongoStoreOptions } from './mongo/store.ts';
export type { WriteBatch, WriteResult } from './mutations/batch.ts';
export type { ImportChange } from './mutations/import.ts';
export type { Mutation } from './mutations/mutations.ts';
export type { DeferredMove, DeferredStep, DeferredUnseal } from './mutations/pillars.ts';
export type { ProtectionDraft } from './mutations/protections.ts';
export type { MinionEvidence } from './mutations/record-minion-evidence.ts';
export { requireAllFields } from './mutations/require-all-fields.ts';
export type { RepositoryDraft } from './mutations/reviews.ts';
export type { SchemaDraft } from './mutations/schemas.ts';
export type { TaskCopy, TaskDraft } from './mutations/tasks.ts';
export type { ExpectedTick, PillarDraft } from './mutations/tx.ts';
export type * from './port.ts';
export * from './port-bulk.ts';
export type * from './port-history.ts';
export type * from './port-keys.ts';
export type { MinionStateFilter } from './reads/minion-states.ts';
export type { MinionFilter } from './reads/records.ts';
export type * from './records/bookkeeping.ts';
export { type HostReport, type MasterHosts, parseMasterHosts } from './records/master-hosts.ts';
export type { MinionStateRow, RefusedMinion, ReportRow } from './records/minion-states.ts';
export type * from './records/pillars.ts';
export {
  getDeferredStep,
  type ProposedWrite,
  parseProposedWrite,
  serializeProposedWrite,
} from './records/proposed-write.ts';
export type { RecordState, RecordsWithHistory } from './records/record-history.ts';
export type * from './records/records.ts';
export { TASK_STATES } from './records/records.ts';
export { CLAIM_ALL, LINK_CLAIM_PREFIX, type WriteBasis } from './rules/claims.ts';
export { digestInventory } from './rules/inventory-digest.ts';
export { listKids } from './rules/key-use.ts';
export { getExplicitCollections, joinMemberships } from './rules/memberships.ts';
export { findMissingGeneration } from './rules/minion-state.ts';
export { type Page, splitMinionKey } from './rules/page.ts';
export {
  checkProtectedRules,
  createSubtreeExpander,
  findProtectionHits,
  HeldError,
  type ProtectionClearance,
  type ProtectionPass,
} from './rules/protection.ts';
export { checkTaskTransition, isEndState, isLiveTask } from './rules/task.ts';
export { listTrustedUsers } from './rules/trust.ts';
export { openSqliteSource } from './sqlite/archive.ts';
export { openSqliteReader, openSqliteStore, type SqliteStoreOptions } from './sqlite/store.ts';
export { findSqliteVersionProblem } from './sqlite/version.ts';
