import { randomUUID } from 'node:crypto';
import type { Value } from '@colonnade/value';
import { z } from 'zod';
import { decodeTree, int, parseMessage, zTextsByName, zValue } from './codec.ts';
import { type BusUser, subjectOf } from './endpoints.ts';
import { buildOwnEvent, type CloudEvent } from './events.ts';
import { LIMITS } from './limits.ts';

export const AUDIT_STREAM = 'AUDIT';
export const AUDIT_SUBJECTS = subjectOf('audit', '>');

/** Every service writes under its own name, and may write under no other. */
export function auditSubject(service: BusUser): string {
  return subjectOf('audit', service);
}

/** The stages and levels of audit.k8s.io/v1. */
export const AUDIT_STAGES = ['RequestReceived', 'ResponseStarted', 'ResponseComplete', 'Panic'] as const;
export type AuditStage = (typeof AUDIT_STAGES)[number];

const AUDIT_ID = /^[\x21-\x7e]{1,64}$/u;

/** An Audit-ID that somebody else has chosen: 1–64 visible ASCII characters, which fit a header. */
export function isAuditId(text: unknown): text is string {
  return typeof text === 'string' && AUDIT_ID.test(text);
}
export const AUDIT_LEVELS = ['None', 'Metadata', 'Request', 'RequestResponse'] as const;
/** API group and version of everything Colonnade's own records and policies name. */
export const AUDIT_API_GROUP = 'colonnade';
export const AUDIT_API_VERSION = 'v1';
/** Set to `true` on a record whose bodies were left out because it was too large, as Kubernetes does. */
export const AUDIT_TRUNCATED = 'audit.k8s.io/truncated';
/** On a record of the bus: the user on whose behalf the service that asked did so, as that service says. */
export const AUDIT_ON_BEHALF_OF = 'colonnade/on-behalf-of';
/** Set to `true` on what is recorded whatever a policy says (docs/security/audit.md, "What is always recorded"), and on gaps. */
export const AUDIT_FLOOR = 'colonnade/floor';
/** Annotation: the id of the request's trace, while tracing is on. */
export const AUDIT_TRACE_ID = 'colonnade/trace-id';
/** On the record of one change of a batch: the audit id of the request that made the change. */
export const AUDIT_PART_OF = 'colonnade/part-of';
/** On the end of a request or a change that concerns a pillar of one minion: `MASTER/ID`. */
export const AUDIT_MINION = 'colonnade/minion';
/** Set to `true` on the end of a request that only showed what it would change. */
export const AUDIT_DRY_RUN = 'colonnade/dry-run';
/** On the end of a request: the reason that its caller gave. */
export const AUDIT_REASON = 'colonnade/reason';
/** On the end of a write whose object does not say what it did: a few words, such as `collections: web, eu`. */
export const AUDIT_SUMMARY = 'colonnade/summary';
/** On the end of a pull, a plan or an apply: the repository, the commit, and the digest of the plan. */
export const AUDIT_REPOSITORY = 'colonnade/repository';
export const AUDIT_COMMIT = 'colonnade/commit';
export const AUDIT_DIGEST = 'colonnade/digest';
/** The proposal that a request creates or acts on, and the users whose approvals let it be applied. */
export const AUDIT_PROPOSAL = 'colonnade/proposal';
export const AUDIT_APPROVERS = 'colonnade/approvers';
/** The protections that a write hits, and the names by which they know its caller, where those are others. */
export const AUDIT_PROTECTIONS = 'colonnade/protections';
export const AUDIT_COUNTS_AS = 'colonnade/counts-as';
export const AUDIT_EMERGENCY = 'colonnade/emergency';
/** On the end of a reveal: the clock of the version that was shown. */
export const AUDIT_REVEALED_CLOCK = 'colonnade/revealed-clock';
/** On the end of a reveal: the ids of the fields that were shown, separated by spaces. Without it, all count as shown. */
export const AUDIT_REVEALED_FIELDS = 'colonnade/revealed-fields';
/** On an event of a kube-apiserver: the name of its cluster. */
export const AUDIT_CLUSTER = 'colonnade/cluster';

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
  annotations: zTextsByName.optional(),
});
export type AuditEvent = z.infer<typeof zAuditEvent>;

/** Several records in one message: one acknowledgement, and on the server one write to disk, for all of them. */
export const zAuditEventList = z.strictObject({
  kind: z.literal('EventList'),
  apiVersion: z.literal('audit.k8s.io/v1'),
  metadata: z.strictObject({}).optional(),
  items: z.array(zAuditEvent).min(1),
});

/**
 * The records of one message of the stream AUDIT: an Event, or an EventList of them.
 * @throws ColonnadeError `bad_request` when it is neither
 */
export function decodeAuditMessage(payload: Uint8Array): readonly AuditEvent[] {
  // A body may be as deep as a message, and lies three levels below the list.
  const tree = parseMessage(payload, { maxDepth: LIMITS.messageDepth + 8 });
  const isList = typeof tree === 'object' && tree !== null && 'kind' in tree && tree.kind === 'EventList';
  return isList ? decodeTree(zAuditEventList, tree).items : [decodeTree(zAuditEvent, tree)];
}

/** What audit-sink tells on the stream EVENTS when somebody has to look at the audit. */
export const AUDIT_ALERT = 'audit.alert';
export const AUDIT_ALERT_SUBJECT = subjectOf('events', AUDIT_ALERT);
/** CloudEvents `source` of it. */
export const AUDIT_SOURCE = 'urn:colonnade:audit';

/**
 * `backlog`: what waits for a backend is at 70 % of its limit; `backend_failing`: it takes nothing; `gap_refused`: records are gone
 * from the stream, and an operator has to accept that; `gap`: a backend will never have some records.
 */
export type AuditAlertKind = 'backlog' | 'backend_failing' | 'gap_refused' | 'gap';

/** An alert about one backend: `/audit/file`. */
export function buildAuditAlert(alert: AuditAlertKind, backend: AuditBackend, details: Value): CloudEvent {
  return buildOwnEvent({
    type: AUDIT_ALERT,
    id: randomUUID(),
    source: AUDIT_SOURCE,
    subject: `/audit/${backend}`,
    incarnation: '',
    data: { alert, backend, details },
  });
}

/**
 * Messages of AUDIT that a backend can never take, whole, with the reason. Full means: nothing more is given up, and
 * the message stays in AUDIT.
 */
export const AUDIT_DEAD_STREAM = 'AUDIT_DEAD';
export const AUDIT_DEAD_SUBJECTS = subjectOf('audit-dead', '>');

/** Heads of the file's hash chain. Old ones make room for new ones; nobody may delete or purge. */
export const AUDIT_ANCHOR_STREAM = 'AUDIT_ANCHORS';
export const AUDIT_ANCHOR_SUBJECTS = subjectOf('audit-anchors', '>');

/** The two backends of the audit log; each has a durable consumer of this name. */
export const AUDIT_BACKENDS = ['file', 'webhook'] as const;
export type AuditBackend = (typeof AUDIT_BACKENDS)[number];

export function auditDeadSubject(from: AuditBackend | 'ingest'): string {
  return subjectOf('audit-dead', from);
}

export function auditAnchorSubject(backend: AuditBackend): string {
  return subjectOf('audit-anchors', backend);
}

/** The chain's head after the line of one stream sequence. */
export const zAuditAnchor = z.strictObject({
  seq: int({ min: 0 }),
  /** When AUDIT was made: sequences of two streams are never compared. */
  stream_created: z.string(),
  chain: z.string().regex(/^[0-9a-f]{64}$/u),
  /** Name of the file that holds the line, without its folder. */
  file: z.string(),
  time: z.string(),
});
export type AuditAnchor = z.infer<typeof zAuditAnchor>;
