import { randomUUID } from 'node:crypto';
import { z } from 'zod';
import { int } from './bus/codec.ts';
import { buildSubject, defineEndpoint } from './bus/endpoints.ts';
import type { EventData } from './events/data.ts';
import { buildSystemEvent, type CloudEvent, type TlsEventType } from './events/events.ts';

/** The CloudEvents `source` of TLS events, which are not ordered with the estate's changes. */
export const TLS_EVENT_SOURCE = 'urn:colonnade:tls';

/**
 * An event about one IngressTLS.
 * @param resource name and UID of the IngressTLS
 */
export function buildTlsEvent(
  type: TlsEventType,
  resource: { name: string; uid: string },
  data: EventData<TlsEventType>,
  time = new Date().toISOString(),
): CloudEvent {
  const { name, uid } = resource;
  return buildSystemEvent({
    type,
    id: randomUUID(),
    source: TLS_EVENT_SOURCE,
    subject: name,
    incarnation: uid,
    time,
    data,
  });
}

const zTlsName = z
  .string()
  .regex(/^[a-z0-9]([-a-z0-9.]{0,251}[a-z0-9])?$/u, 'is not a valid IngressTLS name');
const zTargetFailure = z.strictObject({ namespace: z.string(), reason: z.string() });
const zCounts = z.record(z.string(), int({ min: 0 }));

/** The status of an IngressTLS as the rotator wrote it. Times are in RFC 3339 format, as in Kubernetes. */
export const zIngressTlsReport = z.strictObject({
  name: z.string(),
  paused: z.boolean(),
  /** The generation of the spec, and the generation that the status describes. */
  generation: int({ min: 0 }),
  observed_generation: int({ min: 0 }),
  source: z.strictObject({
    namespace: z.string(),
    name: z.string(),
    /**
     * The SHA-256 of the leaf certificate, and the earliest expiry in its chain. Absent if the source has never been
     * valid.
     */
    fingerprint: z.string().optional(),
    not_after: z.string().optional(),
  }),
  conditions: z.array(
    z.strictObject({
      type: z.string(),
      status: z.enum(['True', 'False', 'Unknown']),
      reason: z.string(),
      message: z.string(),
      since: z.string(),
    }),
  ),
  targets: zCounts,
  /** Only the first few failures are listed. */
  failures: z.array(zTargetFailure),
  nodes: z.array(
    z.strictObject({
      name: z.string(),
      address: z.string(),
      phase: z.string(),
      message: z.string(),
      /** The SHA-256 of the CA file. */
      ca_hash: z.string(),
      finished_at: z.string(),
    }),
  ),
  /** When the old CAs will be dropped. Absent if no drop is pending. */
  drop_old_at: z.string().optional(),
  /** The SHA-256 of the certificates actually served. The health report leaves them out. */
  served: z
    .strictObject({
      hosts: z.array(
        z.strictObject({
          namespace: z.string(),
          host: z.string(),
          address: z.string(),
          fingerprint: z.string().optional(),
          error: z.string().optional(),
        }),
      ),
      hosts_left_off: int({ min: 0 }),
      api_servers: z.array(z.strictObject({ node: z.string(), fingerprint: z.string() })),
    })
    .optional(),
});
export type IngressTlsReport = z.infer<typeof zIngressTlsReport>;

/**
 * Returns the status of one IngressTLS or all of them. Errors: `not_found`, `unavailable` (Kubernetes cannot be read, and
 * that IngressTLS has not been seen before).
 */
export const tlsStatus = defineEndpoint({
  subject: buildSubject('tls', 'status'),
  server: 'tls-rotator',
  callers: ['operator', 'pillar-api'],
  request: z.strictObject({ name: zTlsName.optional() }),
  response: z.strictObject({
    /** The holder of the Lease. Null if there is none, so that nothing is rotated, or if Kubernetes cannot be read. */
    leader: z.string().nullable(),
    items: z.array(zIngressTlsReport),
    /** Why `items` is only the last known state. */
    outdated: z.string().optional(),
  }),
});

/** `finish` completes work already started, `wait` postpones a step, and `stop` means that a person must intervene. */
export const TLS_ROTATION_ACTIONS = [
  'restart',
  'reload',
  'write-key',
  'finish',
  'wait',
  'stop',
  'unreachable',
  'update',
  'create',
  'drop',
] as const;
export const zTlsRotationStep = z.strictObject({
  kind: z.enum(['node', 'secret', 'old-ca']),
  /** A node's name, or a Secret's namespace. */
  name: z.string(),
  does: z.enum(TLS_ROTATION_ACTIONS),
  why: z.string(),
});
export type TlsRotationStep = z.infer<typeof zTlsRotationStep>;

/** The maximum number of steps listed in a plan. Further steps are only counted. */
export const MAX_TLS_PLAN_STEPS = 5000;

export const zTlsRotationPlan = z.strictObject({
  name: z.string(),
  /** Why a pass would fail now, worded like a status condition. Null if nothing blocks it. */
  blocked: z.strictObject({ reason: z.string(), message: z.string() }).nullable(),
  /** The steps, in the order they would run. */
  steps: z.array(zTlsRotationStep).max(MAX_TLS_PLAN_STEPS),
  steps_left_off: int({ min: 0 }),
  /** The number of nodes that need no work. `targets` and `failures` predict the status of the Secrets. */
  nodes_done: int({ min: 0 }),
  targets: zCounts,
  failures: z.array(zTargetFailure),
});
export type TlsRotationPlan = z.infer<typeof zTlsRotationPlan>;

/**
 * Shows what a pass over one IngressTLS would do now. It inspects the nodes over SSH, but changes nothing there or in
 * Kubernetes. Errors: `not_found`, `unavailable`, `overloaded`.
 */
export const tlsPreviewRotation = defineEndpoint({
  subject: buildSubject('tls', 'plan'),
  server: 'tls-rotator',
  callers: ['operator'],
  request: z.strictObject({ name: zTlsName }),
  response: zTlsRotationPlan,
});
