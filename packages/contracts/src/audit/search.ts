import { z } from 'zod';
import { int } from '../bus/codec.ts';
import { buildSubject, defineEndpoint } from '../bus/endpoints.ts';
import { zTimeInput } from '../http/common.ts';
import { LIMITS } from '../limits.ts';

/** The outcomes of a recorded request. `read` is the catch-all, and includes calls between services. */
export const AUDIT_OUTCOME_KINDS = ['change', 'reveal', 'refused', 'failed', 'read'] as const;

const zText = z.string().min(1, 'is empty').max(512, 'is longer than 512 characters');

/** An omitted field matches every record. */
export const zAuditFilter = z.strictObject({
  user: zText.optional(),
  token_id: zText.optional(),
  verb: zText.optional(),
  resource: zText.optional(),
  namespace: zText.optional(),
  name: zText.optional(),
  uid: zText.optional(),
  cluster: zText.optional(),
  audit_id: zText.optional(),
  kind: z
    .enum([...AUDIT_OUTCOME_KINDS, 'notable'], `must be notable, or one of ${AUDIT_OUTCOME_KINDS.join(', ')}`)
    .optional(),
  since: zTimeInput.optional(),
  until: zTimeInput.optional(),
});

const zPillarLocation = z.strictObject({ pillarenv: z.string(), name: z.string() });

/** A completed request in the audit log, without its bodies. Strings that the record lacks are empty. */
export const zAuditEntry = z.strictObject({
  audit_id: z.string(),
  at: z.string(),
  kind: z.enum(AUDIT_OUTCOME_KINDS),
  user: z.string(),
  source_ip: z.string(),
  verb: z.string(),
  uri: z.string(),
  /** Includes the subresource, as in `pillars/reveal`. */
  resource: z.string(),
  namespace: z.string(),
  name: z.string(),
  /** For a pillar, its pid. */
  uid: z.string(),
  /** The HTTP status, or 0 if the record has none. */
  status: int({ min: 0 }),
  reason: z.string(),
  /**
   * For a lookup: the secret that was asked for, followed by those that were sent with it. `env` is the environment of
   * the file that looks it up, and `pid` is the pillar that answered.
   */
  secrets: z
    .array(z.strictObject({ name: z.string(), env: z.string().optional(), pid: z.string().optional() }))
    .optional(),
  /** Included with `notes`, if a Kubernetes cluster sent the record. Its users are not Colonnade's. */
  cluster: z.string().optional(),
  /** Included only on request: a summary of the write, the caller's reason and, for a minion's pillar, `MASTER/ID`. */
  notes: z.strictObject({ summary: z.string(), reason: z.string(), minion: z.string() }).optional(),
  /**
   * Included with `notes`, if the record says what became of a change. `result` is `written`, `held`, `proposed`,
   * `applied`, `emergency`, `rejected` or `withdrawn`, and `author` is the author of an applied proposal.
   */
  outcome: z.strictObject({ result: z.string(), proposal: z.string(), author: z.string() }).optional(),
  /** Included with `notes`. Each field is present only if the record has it. */
  facts: z
    .strictObject({
      /** The environment of a root pillar that is not in `base`. */
      environment: z.string().optional(),
      move: z.strictObject({ from: zPillarLocation, to: zPillarLocation }).optional(),
      /** Whether a batch or a proposal put back an earlier version of the pillar. */
      is_restore: z.boolean().optional(),
      /** Whether the caller asked for an emergency write, even if it was refused. */
      is_emergency: z.boolean().optional(),
      /** The `reason` of the error. */
      cause: z.string().optional(),
    })
    .optional(),
});
export type AuditEntry = z.infer<typeof zAuditEntry>;

/**
 * Searches the audit log, newest first. The first page waits briefly for the log to catch up with the stream. Errors:
 * `conflict` (no JSON file), `unprocessable` (invalid `after`).
 */
export const auditSearch = defineEndpoint({
  subject: buildSubject('audit-log', 'search'),
  server: 'audit-sink',
  callers: ['pillar-api'],
  request: zAuditFilter.extend({
    limit: int({ min: 1, max: LIMITS.pageRows }),
    after: z.string().max(1024).optional(),
    omit_routine: z.boolean().optional(),
    /** Ignores letter case in `user`, `namespace`, `name` and `cluster`. */
    any_case: z.boolean().optional(),
  }),
  response: z.strictObject({
    items: z.array(
      zAuditEntry.extend({
        /** The version and fields that a reveal showed, if they were recorded. */
        revealed: z.strictObject({ clock: int(), fields: z.array(z.string()).optional() }).optional(),
        /** The environments that a merge was asked for. */
        pillarenv: z.string().optional(),
        /** The clock at which a merge or a lookup was answered, and the generation that accepted its pillar. */
        merge: z.strictObject({ clock: int(), generation: z.string().optional() }).optional(),
        /** The ID of the request's token or enrollment. */
        token_id: z.string().optional(),
      }),
    ),
    /** The time of the oldest record that was examined. */
    oldest: z.string().optional(),
    /** The number of lines skipped because they do not match the hash chain. */
    unverified: int({ min: 0 }),
    /** On the first page: the log is behind, and lacks the records that were stored after this time. */
    complete_until: z.string().optional(),
    /** On the first page: the number of log files that could not be searched, because they were moved or deleted. */
    missing_files: int({ min: 1 }).optional(),
    /**
     * How far back the log goes, or an empty object if it has the whole period. A log that never had the earlier records
     * says so only on its last page, because the other log may have them.
     */
    coverage: z
      .strictObject({
        complete_since: z.string().optional(),
        kept_since: z.string().optional(),
        lookups_since: z.string().optional(),
      })
      .optional(),
    next: z.string().optional(),
    /**
     * The position at which to resume in the other log. If `next` is absent, this log is exhausted, but the other may
     * have older records.
     */
    position: z.string().optional(),
  }),
});

/** The same search, answered by the audit-sink that writes the copy of the log. */
export const auditSearchLogCopy = defineEndpoint({
  ...auditSearch,
  subject: buildSubject('audit-log', 'search-copy'),
});

export function describeMissingAuditFiles(count: number): string {
  const files = count === 1 ? '1 file of the audit log was' : `${count} files of the audit log were`;
  return `${files} moved or deleted, so searches may miss requests`;
}
