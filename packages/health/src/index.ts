export { ALL_CHECKS, BUS_CHECKS } from './all-checks.ts';
export type { ProblemDefinition } from './check.ts';
export { BACKUP_PROBLEM, checkBackupAge } from './checks/backup.ts';
export { listBridgeKeyUses } from './checks/bridge-keys.ts';
export { DISK_PROBLEM } from './checks/disks.ts';
export { emptySaltKeyListCheck } from './checks/empty-salt-key-list.ts';
export { checkFlowStates, checkFlows, computeBacklogAges } from './checks/flows.ts';
export { HOOK_PROBLEM } from './checks/hook-problems.ts';
export { checkDeadLetters, checkInboxUsage, checkMissingInbox } from './checks/inboxes.ts';
export { listIssuerStates } from './checks/issuers.ts';
export { MASTER_REPORTS_PROBLEM } from './checks/master-reports.ts';
export { listDatabaseMembers } from './checks/members.ts';
export { MINION_STATES_PROBLEM } from './checks/minion-problems.ts';
export { describeNatsRestarts } from './checks/nats-restarts.ts';
export { OWN_CERTIFICATE_PROBLEM } from './checks/own-certificates.ts';
export { CLOCK_PROBLEM, findUnresponsiveServices } from './checks/processes.ts';
export { buildBrokenReferencesFinding } from './checks/references.ts';
export { INGRESS_CERTIFICATE_PROBLEM } from './checks/rotation.ts';
export { findLostHosts, isEveryProcessPresent } from './checks/services.ts';
export { checkStreamUsage, checkUnreachableReplicas, STREAM_PROBLEM } from './checks/streams.ts';
export { TOKEN_PROBLEM } from './checks/token-expiry.ts';
export { checkWebhookDelivery, WEBHOOK_PROBLEM, type WebhookStatus } from './checks/webhook.ts';
export { condenseFindings } from './condense.ts';
export type {
  EmergencyChange,
  ExportStoppedMinion,
  FaultyLookupSecret,
  FleetEvidence,
  HealthEvidence,
  HealthQueries,
  HookEvidence,
  HookRun,
  InboxIdentity,
  MinionSample,
  ReaderBacklogAge,
  ReaderPosition,
  ServiceEventBacklog,
  StuckProtection,
  UnknownStatesReason,
} from './evidence.ts';
export { type EvidenceSource, STREAM_DEPENDENTS } from './evidence-sources.ts';
export {
  addMissingEvidenceFindings,
  buildMissingEvidenceFinding,
  buildUnresponsiveFinding,
  type HealthFinding,
  TRY_AGAIN,
} from './findings.ts';
export { getCheckKind, listHealthProblems, listProblemDefinitions } from './problems.ts';
export { runHealthChecks } from './run-checks.ts';
export { buildSaltAnswer } from './salt-answer.ts';
