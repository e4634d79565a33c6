import { randomUUID } from 'node:crypto';
import type { Value } from '@colonnade/value';
import { z } from 'zod';
import { decodeTree, int, parseMessage, zStringMap, zValue } from '../bus/codec.ts';
import { type BusUser, buildSubject } from '../bus/endpoints.ts';
import { buildSystemEvent, type CloudEvent } from '../events/events.ts';
import { LIMITS } from '../limits.ts';

export const AUDIT_STREAM = 'AUDIT';
export const AUDIT_SUBJECTS = buildSubject('audit', '>');

/** Each service may publish audit records only under its own name. */
export function auditSubject(service: BusUser): string {
  return buildSubject('audit', service);
}

/** The stages and levels of audit.k8s.io/v1. */
export const AUDIT_STAGES = ['RequestReceived', 'ResponseStarted', 'ResponseComplete', 'Panic'] as const;
export type AuditStage = (typeof AUDIT_STAGES)[number];

const AUDIT_ID = /^[\x21-\x7e]{1,64}$/u;

/** Validates an Audit-ID chosen by a client: 1–64 visible ASCII characters, so that it is safe in a header. */
export function isAuditId(text: unknown): text is string {
  return typeof text === 'string' && AUDIT_ID.test(text);
}
export const AUDIT_LEVELS = ['None', 'Metadata', 'Request', 'RequestResponse'] as const;
/** The API group and version of all resources in Colonnade's own records and policies. */
export const AUDIT_API_GROUP = 'colonnade';
export const AUDIT_API_VERSION = 'v1';
/** Set to `true` on a record whose bodies were left out because it was too large, as Kubernetes does. */
export const TRUNCATED_ANNOTATION = 'audit.k8s.io/truncated';
/** On records of bus calls: the user that the calling service claims to be acting for. */
export const ON_BEHALF_OF_ANNOTATION = 'colonnade/on-behalf-of';
/**
 * Set to `true` on gaps, and on records that are kept regardless of policy (docs/security/audit.md, "What is always
 * recorded").
 */
export const ALWAYS_RECORDED_ANNOTATION = 'colonnade/floor';
/**
 * The ID of the request's API token or sign-in, also if it was refused, or else of a master's token or a workload's
 * enrollment. A sign-in that was obtained with an API token acts as that token, so its own ID is in the second annotation.
 */
export const TOKEN_ID_ANNOTATION = 'colonnade/token-id';
export const SIGN_IN_ID_ANNOTATION = 'colonnade/sign-in-id';
/** The request's trace ID, when tracing is enabled. */
export const TRACE_ID_ANNOTATION = 'colonnade/trace-id';
/** On the record of one change in a batch: the audit ID of the request that made the change. */
export const PARENT_REQUEST_ANNOTATION = 'colonnade/part-of';
/** The `MASTER/ID` of the minion whose own pillar a completed request or a change affected. */
export const MINION_ANNOTATION = 'colonnade/minion';
/** The Salt environment of a root pillar that is not in `base`. */
export const ENVIRONMENT_ANNOTATION = 'colonnade/environment';
/** The pillarenv and name of a pillar before and after a move or a rename. */
export const MOVE_ANNOTATIONS = {
  from: { pillarenv: 'colonnade/from-scope', name: 'colonnade/from-name' },
  to: { pillarenv: 'colonnade/to-scope', name: 'colonnade/to-name' },
} as const;
/** Set to `true` on the record of one change in a batch, if it put back an earlier version of a pillar. */
export const RESTORED_ANNOTATION = 'colonnade/restored';
/** The effect of an outline's edit on its secrets: some of the words `replace`, `seal` and `unseal`, or `none`. */
export const SECRET_EDIT_ANNOTATION = 'colonnade/secret-edit';
/** The `reason` of the error that a request ended with, such as `breaks_schema`. */
export const ERROR_REASON_ANNOTATION = 'colonnade/cause';
/** Set to `true` on a completed request that only showed what it would change. */
export const DRY_RUN_ANNOTATION = 'colonnade/dry-run';
/** The reason that the caller gave for a completed request. */
export const REASON_ANNOTATION = 'colonnade/reason';
/** Summarizes a completed write when its object does not show what changed, as in `collections: web, eu`. */
export const SUMMARY_ANNOTATION = 'colonnade/summary';
/** The repository, commit and plan digest of a completed pull, plan or apply. */
export const REPOSITORY_ANNOTATION = 'colonnade/repository';
export const COMMIT_ANNOTATION = 'colonnade/commit';
export const PLAN_DIGEST_ANNOTATION = 'colonnade/digest';
/** The proposal that a request creates or acts on, and the users whose approvals let it be applied. */
export const PROPOSAL_ANNOTATION = 'colonnade/proposal';
export const APPROVERS_ANNOTATION = 'colonnade/approvers';
/** The protections that apply to a write, and any other user names that they attribute the write to. */
export const PROTECTIONS_ANNOTATION = 'colonnade/protections';
export const ATTRIBUTED_USERS_ANNOTATION = 'colonnade/counts-as';
export const EMERGENCY_ANNOTATION = 'colonnade/emergency';
/** The result of a change to the estate, or of closing a proposal. Other failed requests have no result. */
export const RESULT_ANNOTATION = 'colonnade/result';
export type AuditResult =
  'written' | 'held' | 'proposed' | 'applied' | 'emergency' | 'rejected' | 'withdrawn' | 'erased';
/** The author of the proposal that a request applied. The history attributes the change to this user. */
export const PROPOSAL_AUTHOR_ANNOTATION = 'colonnade/author';
/** The clock of the version that a completed reveal showed. */
export const REVEALED_CLOCK_ANNOTATION = 'colonnade/revealed-clock';
/** The space-separated IDs of the fields that a completed reveal showed. If absent, all fields count as shown. */
export const REVEALED_FIELDS_ANNOTATION = 'colonnade/revealed-fields';
/** `true` if an inventory was identical to the stored one. */
export const UNCHANGED_INVENTORY_ANNOTATION = 'colonnade/unchanged';
/** The name of the cluster that a kube-apiserver event came from. */
export const CLUSTER_ANNOTATION = 'colonnade/cluster';

export const zObjectRef = z.strictObject({
  resource: z.string().optional(),
  namespace: z.string().optional(),
  name: z.string().optional(),
  uid: z.string().optional(),
  apiGroup: z.string().optional(),
  apiVersion: z.string().optional(),
  subresource: z.string().optional(),
});
export type ObjectRef = z.infer<typeof zObjectRef>;

/** One audit.k8s.io/v1 Event. */
export const zAuditEvent = z.strictObject({
  kind: z.literal('Event'),
  apiVersion: z.literal('audit.k8s.io/v1'),
  level: z.enum(AUDIT_LEVELS),
  auditID: z.string(),
  stage: z.enum(AUDIT_STAGES),
  requestURI: z.string(),
  verb: z.string(),
  user: z.strictObject({ username: z.string().optional(), groups: z.array(z.string()).optional() }),
  sourceIPs: z.array(z.string()).optional(),
  userAgent: z.string().optional(),
  objectRef: zObjectRef.optional(),
  responseStatus: z
    .strictObject({
      code: int().optional(),
      status: z.string().optional(),
      reason: z.string().optional(),
      message: z.string().optional(),
    })
    .optional(),
  requestObject: zValue.optional(),
  responseObject: zValue.optional(),
  /** RFC 3339 with microseconds, as Kubernetes writes them. */
  requestReceivedTimestamp: z.string(),
  stageTimestamp: z.string(),
  annotations: zStringMap.optional(),
});
export type AuditEvent = z.infer<typeof zAuditEvent>;

/** Batches records into one message, so that they share one acknowledgment and one disk write on the server. */
export const zAuditEventList = z.strictObject({
  kind: z.literal('EventList'),
  apiVersion: z.literal('audit.k8s.io/v1'),
  metadata: z.strictObject({}).optional(),
  items: z.array(zAuditEvent).min(1),
});

/**
 * Decodes a message from the AUDIT stream, which is either an Event or an EventList.
 * @throws ColonnadeError `bad_request` if it is neither
 */
export function decodeAuditMessage(payload: Uint8Array): readonly AuditEvent[] {
  // A recorded body can be as deep as any message, and it is nested three levels inside the list.
  const tree = parseMessage(payload, { maxDepth: LIMITS.messageDepth + 8 });
  const isList = typeof tree === 'object' && tree !== null && 'kind' in tree && tree.kind === 'EventList';
  return isList ? decodeTree(zAuditEventList, tree).items : [decodeTree(zAuditEvent, tree)];
}

/** The event that audit-sink publishes to EVENTS when the audit log needs attention. */
export const AUDIT_ALERT_EVENT_TYPE = 'audit.alert';
export const AUDIT_ALERT_SUBJECT = buildSubject('events', AUDIT_ALERT_EVENT_TYPE);
/** The CloudEvents `source` of audit alerts. */
export const AUDIT_ALERT_EVENT_SOURCE = 'urn:colonnade:audit';

/**
 * `backlog`: a backend's backlog has reached 70% of its limit.
 * `backend_failing`: a backend is not accepting records.
 * `gap_refused`: records are gone from the stream, and an operator must accept the loss.
 * `gap`: a backend will never receive some records.
 */
export type AuditAlertKind = 'backlog' | 'backend_failing' | 'gap_refused' | 'gap';

export function buildAuditAlert(alert: AuditAlertKind, backend: AuditBackend, details: Value): CloudEvent {
  return buildSystemEvent({
    type: AUDIT_ALERT_EVENT_TYPE,
    id: randomUUID(),
    source: AUDIT_ALERT_EVENT_SOURCE,
    subject: `/audit/${backend}`,
    incarnation: '',
    data: { alert, backend, details },
  });
}

/**
 * Holds complete copies of the AUDIT messages that a backend can never accept, with the reason. When this stream is
 * full, such messages stay in AUDIT instead.
 */
export const AUDIT_DEAD_STREAM = 'AUDIT_DEAD';
export const AUDIT_DEAD_SUBJECTS = buildSubject('audit-dead', '>');

/** Holds the heads of the file's hash chain. Old ones make room for new ones, and nobody may delete or purge them. */
export const AUDIT_ANCHOR_STREAM = 'AUDIT_ANCHORS';
export const AUDIT_ANCHOR_SUBJECTS = buildSubject('audit-anchors', '>');

/** Each backend of the audit log has a durable consumer with the same name. */
export const AUDIT_BACKENDS = ['file', 'webhook'] as const;
export type AuditBackend = (typeof AUDIT_BACKENDS)[number];

export function auditDeadSubject(from: AuditBackend | 'ingest'): string {
  return buildSubject('audit-dead', from);
}

export function auditAnchorSubject(backend: AuditBackend): string {
  return buildSubject('audit-anchors', backend);
}

/** The head of the hash chain after the line for a given stream sequence. */
export const zAuditAnchor = z.strictObject({
  seq: int({ min: 0 }),
  /** When AUDIT was created. Sequences from different streams must not be compared. */
  stream_created: z.string(),
  chain: z.string().regex(/^[0-9a-f]{64}$/u),
  /** The base name of the file that contains the line. */
  file: z.string(),
  time: z.string(),
});
export type AuditAnchor = z.infer<typeof zAuditAnchor>;
