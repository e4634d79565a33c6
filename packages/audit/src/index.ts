export {
  type Auditor,
  type AuditorOptions,
  type AuditRecorder,
  type AuditSpan,
  createAuditor,
} from './event/auditor.ts';
export { type Backlog, type BacklogOptions, createBacklog } from './event/backlog.ts';
export { microTime } from './event/build-event.ts';
export {
  beginMergeRecord,
  MAX_PILLARENV_CHARS,
  type MergeRecord,
  mergeRequest,
} from './event/merge-record.ts';
export type { AuditOutcome, AuditRequest, AuditUser } from './event/request.ts';
export { attributesOf, type PillarFacts, pillarRef } from './event/request.ts';
export { type AuditWatch, createAuditWatch } from './event/watch.ts';
export * from './http/index.ts';
export {
  auditPolicySettings,
  auditSettings,
  type OpenAuditor,
  type OpenAuditorOptions,
  openAuditor,
} from './open-auditor.ts';
export * from './policy/index.ts';
