export { checkTaskTransition, isEndState, isLiveTask } from '@colonnade/contracts/basics';
export { type ArchiveTable, TargetLockedError } from './copy/archive.ts';
export {
  type CopyReport,
  copyStore,
  type ListRowsToResend,
  snapshotStore,
} from './copy/copy-store.ts';
export {
  type EstateLocation,
  needsMigration,
  openEstateReader,
  openEstateStore,
  parseEstateLocation,
  readRankInputs,
  readStoreInstallationId,
} from './location.ts';
export { createEstateDateStore, createExpectedServiceStore, type MetadataStore } from './metadata.ts';
export { createAbsentGrainMigration } from './migrations/absent-grains.ts';
export { createExtendedTokenCheck } from './migrations/extended-tokens.ts';
export { hasSecretsCollection, RANKED_SINCE_KEY } from './migrations/secrets-rank.ts';
export type { MongoAccessReport } from './mongo/inspect.ts';
export {
  inspectMongoAccess,
  openMongoReader,
  openMongoStore,
} from './mongo/on-demand.ts';
export { buildClientOptions as assertValidMongoOptions } from './mongo/options.ts';
export { buildApiRole, buildMergerRole, type CreateRoleCommand } from './mongo/roles.ts';
export type { MongoStoreOptions } from './mongo/store.ts';
export type { WriteBatch, WriteBatchResult } from './mutations/batch.ts';
export type { ImportChange } from './mutations/import.ts';
export { isPlainWhereSecret } from './mutations/kept-proposals.ts';
export type { Mutation } from './mutations/mutations.ts';
export type { DeferredSecretMove, DeferredSecretStep, DeferredUnseal } from './mutations/pillars.ts';
export type { ProtectionDraft } from './mutations/protections.ts';
export type { MinionEvidence } from './mutations/record-minion-evidence.ts';
export { voidSecretUses } from './mutations/record-secret-uses.ts';
export { requireAllFields } from './mutations/require-all-fields.ts';
export type { RepositoryDraft } from './mutations/reviews.ts';
export type { SchemaDraft } from './mutations/schemas.ts';
export type { ImportedTaskDraft, TaskDraft } from './mutations/tasks.ts';
export type { ExpectedTick, PillarDraft } from './mutations/tx.ts';
export { readHasVetoHook, servesGenerations } from './mutations/veto-hook.ts';
export type * from './port.ts';
export * from './port-bulk.ts';
export type * from './port-history.ts';
export type * from './port-keys.ts';
export type { MinionStateFilter } from './reads/minion-states.ts';
export type { MinionFilter } from './reads/records.ts';
export { readSecretUseCount } from './reads/secret-uses.ts';
export type * from './records/bookkeeping.ts';
export {
  listReportedGrains,
  type MasterHostStatus,
  type MasterHosts,
  parseMasterHosts,
} from './records/master-hosts.ts';
export type { MinionStateRow } from './records/minion-states.ts';
export type * from './records/pillars.ts';
export {
  getDeferredSecretStep,
  type ProposedWrite,
  parseProposedWrite,
  serializeProposedWrite,
} from './records/proposed-write.ts';
export type { RecordState, RecordsWithHistory } from './records/record-history.ts';
export type * from './records/records.ts';
export type { MasterReportRow, RefusedMinion } from './records/reports.ts';
export { type ScopedLookup, type SecretUse, usesEverything } from './records/secret-uses.ts';
export { isFromEarlierIncarnation } from './rules/clock.ts';
export { checkTreePosition } from './rules/collection-tree.ts';
export { checkNoDependents } from './rules/expect.ts';
export { digestInventory } from './rules/inventory-digest.ts';
export { listKids } from './rules/key-use.ts';
export { getExplicitCollections, joinMemberships } from './rules/memberships.ts';
export { isSaltKeyUnlisted } from './rules/minion-keys.ts';
export { findUnservedGeneration } from './rules/minion-state.ts';
export { findOwnedSince, type RepositoryOwnership } from './rules/owned-since.ts';
export { type Page, splitMinionKey } from './rules/page.ts';
export {
  assertNoFactsInProtectedRules,
  createSubtreeExpander,
  findProtectionHits,
  HeldError,
  type ProtectionClearance,
  type ProtectionExemption,
} from './rules/protection.ts';
export { toLookupKey } from './rules/secret-use.ts';
export { listApprovalExemptUsers } from './rules/trust.ts';
export { CLAIM_ALL, LINK_CLAIM_PREFIX, type WriteBasis } from './rules/write-conflict-claims.ts';
export { openSqliteSource } from './sqlite/archive.ts';
export { openSqliteReader, openSqliteStore, type SqliteStoreOptions } from './sqlite/store.ts';
