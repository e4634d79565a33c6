export {
  type Auditor,
  type AuditorOptions,
  type AuditRecorder,
  type AuditSpan,
  createAuditor,
} from './event/auditor.ts';
export { type AuditBacklog, type AuditBacklogOptions, createAuditBacklog } from './event/backlog.ts';
export { formatMicroTime } from './event/build-event.ts';
export { toEpochMs } from './event/epoch-time.ts';
export {
  beginMergeAuditSpan,
  buildMergeAuditRequest,
  MAX_PILLARENV_CHARS,
  type MergeAuditSpan,
} from './event/merge-record.ts';
export type { AuditOutcome, AuditRequest, AuditUser } from './event/request.ts';
export { buildPillarObjectRef, type PillarObjectRefFields, toAuditAttributes } from './event/request.ts';
export { type AuditTelemetry, createAuditTelemetry } from './event/telemetry.ts';
export * from './http/index.ts';
export {
  type AuditorHandle,
  auditPolicySettings,
  auditSettings,
  type OpenAuditorOptions,
  openAuditor,
} from './open-auditor.ts';
export * from './policy/index.ts';
