import { z } from 'zod';
import { int } from './codec.ts';
import { defineEndpoint, subjectOf } from './endpoints.ts';
import { zTimeAsked } from './http/common.ts';
import { LIMITS } from './limits.ts';

/** What a recorded request came to. `read` is everything else, also what services ask of each other. */
export const AUDIT_KINDS = ['change', 'reveal', 'refused', 'failed', 'read'] as const;

const zText = z.string().min(1, 'is empty').max(512, 'is longer than 512 characters');

/** Which records to find. A field that is left out does not matter. */
export const zAuditFilter = z.strictObject({
  user: zText.optional(),
  verb: zText.optional(),
  resource: zText.optional(),
  namespace: zText.optional(),
  name: zText.optional(),
  cluster: zText.optional(),
  audit_id: zText.optional(),
  kind: z
    .enum([...AUDIT_KINDS, 'notable'], `must be notable, or one of ${AUDIT_KINDS.join(', ')}`)
    .optional(),
  since: zTimeAsked.optional(),
  until: zTimeAsked.optional(),
});

/** One finished request of the audit log, without its bodies. A text that the record lacks is empty. */
export const zAuditEntry = z.strictObject({
  audit_id: z.string(),
  at: z.string(),
  kind: z.enum(AUDIT_KINDS),
  user: z.string(),
  source_ip: z.string(),
  verb: z.string(),
  uri: z.string(),
  /** With its subresource: `pillars/reveal`. */
  resource: z.string(),
  namespace: z.string(),
  name: z.string(),
  /** For a pillar, its pid. */
  uid: z.string(),
  /** The HTTP status. 0: the record has none. */
  status: int({ min: 0 }),
  reason: z.string(),
  /** Only on request: what the write did, the reason that its caller gave, and the `MASTER/ID` of a minion's pillar. */
  notes: z.strictObject({ summary: z.string(), reason: z.string(), minion: z.string() }).optional(),
});
export type AuditEntry = z.infer<typeof zAuditEntry>;

/** Finds records in the audit log, the newest first. Errors: `conflict` (no JSON file), `unprocessable` (`after`). */
export const auditSearch = defineEndpoint({
  subject: subjectOf('audit-log', 'search'),
  server: 'audit-sink',
  callers: ['pillar-api'],
  request: zAuditFilter.extend({
    limit: int({ min: 1, max: LIMITS.pageRows }),
    after: z.string().max(1024).optional(),
    /** Also answer `revealed` and `oldest`. An earlier pillar-api would refuse them. */
    with_revealed: z.boolean().optional(),
    with_notes: z.boolean().optional(),
    /** Also answer `position`. */
    with_position: z.boolean().optional(),
  }),
  response: z.strictObject({
    items: z.array(
      zAuditEntry.extend({
        /** What a reveal has shown, if its record says so. */
        revealed: z.strictObject({ clock: int(), fields: z.array(z.string()).optional() }).optional(),
      }),
    ),
    /** The time of the oldest record that was looked at. */
    oldest: z.string().optional(),
    /** Lines that were left out because they do not fit the hash chain. */
    unverified: int({ min: 0 }),
    next: z.string().optional(),
    /** Where the other log can continue. Without `next`, this log has ended and the other may reach further back. */
    position: z.string().optional(),
  }),
});

/** The same search, answered by the audit-sink that writes the copy of the log. */
export const auditSearchCopy = defineEndpoint({
  ...auditSearch,
  subject: subjectOf('audit-log', 'search-copy'),
});
