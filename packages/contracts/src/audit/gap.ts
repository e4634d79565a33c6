import { createHash } from 'node:crypto';
import { ALWAYS_RECORDED_ANNOTATION, type AuditBackend, type AuditEvent } from './audit.ts';

/** Why records are missing from a backend. */
export const GAP_REASONS = {
  webhook: [
    /** The backend fell further behind than its limit allows. */
    'backlog_limit',
  ],
  file: [
    /** The records were acknowledged before this file was started, so they are in another file or lost. */
    'before_this_file',
    /** The records left the stream before they reached the file, and an operator accepted the loss. */
    'lost_from_stream',
    /** The stream was deleted and recreated. */
    'stream_recreated',
    /** The stream lost its newest messages, so sequence numbers were reused. */
    'stream_went_back',
    /** Something else truncated the file, or a power failure lost data that had not been synced. */
    'file_shrank',
    /** The file was deleted, or was not there when the sink started. */
    'file_gone',
  ],
} as const satisfies Record<AuditBackend, readonly string[]>;

/**
 * `removed_by_rotation` means that old files were deleted as configured, so it does not count as a loss.
 * `reader_removed` means that an operator removed the backend's reader while records were waiting for it.
 */
type GapReason = (typeof GAP_REASONS)[AuditBackend][number] | 'removed_by_rotation' | 'reader_removed';

/**
 * An inclusive range of stream sequences that a backend is missing, and how many records it contains. An unreadable
 * message counts as one record, though it may hold several.
 */
export type AuditGap = { backend: AuditBackend; reason: GapReason; from: number; to: number; count: number };

/**
 * Builds the record that documents a gap. It is an ordinary event, so it appears where the missing records would be.
 * The same gap always gets the same ID.
 * @param time RFC 3339 with microseconds
 */
export function buildGapEvent(gap: AuditGap, stream: string, time: string): AuditEvent {
  const { backend, reason, from, to, count } = gap;
  const digest = createHash('sha256').update([stream, backend, reason, from, to].join('\n')).digest('hex');
  return {
    kind: 'Event',
    apiVersion: 'audit.k8s.io/v1',
    level: 'Metadata',
    auditID: `gap-${digest.slice(0, 32)}`,
    stage: 'ResponseComplete',
    requestURI: `audit-sink:${backend}`,
    verb: 'gap',
    user: { username: 'system:audit-sink', groups: ['system:colonnade'] },
    objectRef: { resource: 'auditevents', apiGroup: 'colonnade', name: `${from}-${to}` },
    responseStatus: { code: 500, status: 'Failure', reason },
    requestReceivedTimestamp: time,
    stageTimestamp: time,
    annotations: {
      [ALWAYS_RECORDED_ANNOTATION]: 'true',
      'colonnade/backend': backend,
      'colonnade/gap-reason': reason,
      'colonnade/gap-from': String(from),
      'colonnade/gap-to': String(to),
      'colonnade/gap-count': String(count),
    },
  };
}
