export type { Changed } from './changed.ts';
export {
  type Described,
  describeRequest,
  eventRefOfBody,
  explainRefOfBody,
  pillarRefOfBody,
  type RouteFacts,
} from './describe.ts';
export { maskBody } from './masked-bodies.ts';
export { type AuditPlugin, type AuditPluginOptions, auditPlugin, type RouteAudit } from './plugin.ts';
export { AUDIT_MODES, type AuditMode } from './record.ts';
