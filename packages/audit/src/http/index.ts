export type { ChangedObject } from './changed-objects.ts';
export {
  describeRequest,
  getEventRefFromBody,
  getExplainRefFromBody,
  getPillarRefFromBody,
  type RequestDescription,
  type RouteInfo,
} from './describe-request.ts';
export { maskBody } from './masked-bodies.ts';
export {
  type AuditPlugin,
  type AuditPluginOptions,
  createAuditPlugin,
  type RouteAuditOptions,
} from './plugin.ts';
export { AUDIT_MODES, type AuditMode } from './record.ts';
