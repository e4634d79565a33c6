import { z } from 'zod';
import { int } from '../bus/codec.ts';

/**
 * A NATS key-value bucket in which pillar-api lists the live tasks, for services that do not read the estate. A task
 * has an entry for as long as it can have an identity, and a heartbeat shows how fresh the bucket is.
 */
export const TASK_STATES_BUCKET = 'colonnade-tasks';
export const TASK_STATES_STREAM = `KV_${TASK_STATES_BUCKET}`;
const PREFIX = `$KV.${TASK_STATES_BUCKET}.`;
export const TASK_STATES_SUBJECTS = `${PREFIX}>`;
export const TASK_BUCKET_HEARTBEAT_SUBJECT = `${PREFIX}beat`;
/** Treat the view as stale after this many milliseconds without a heartbeat. */
export const TASK_STATES_STALE_MS = 5000;

/**
 * Encodes the task's ID, because IDs that predate our naming rules can contain characters that are invalid in a
 * subject.
 */
export function taskStateSubject(task: string): string {
  return `${PREFIX}task.${Buffer.from(task, 'utf8').toString('base64url')}`;
}

/** The inverse of `taskStateSubject`. Returns undefined for any other subject. */
export function parseTaskStateSubject(subject: string): string | undefined {
  const key = subject.startsWith(`${PREFIX}task.`) ? subject.slice(PREFIX.length + 5) : undefined;
  return key === undefined ? undefined : Buffer.from(key, 'base64url').toString('utf8');
}

export const zTaskLivenessEntry = z.strictObject({
  v: int({ min: 1, max: 1 }),
  live: z.boolean(),
  /** Milliseconds since the epoch, or null if the task is live until it ends. */
  expires_at_ms: int({ min: 0 }).nullable(),
});
export type TaskLivenessEntry = z.infer<typeof zTaskLivenessEntry>;

/**
 * A heartbeat is written after all the task states known at the time, so a reader that has seen it has also seen those
 * states.
 */
export const zTaskBucketHeartbeat = z.strictObject({ v: int({ min: 1, max: 1 }), count: int({ min: 0 }) });
