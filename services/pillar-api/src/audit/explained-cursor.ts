import { ColonnadeError } from '@colonnade/contracts';
import { z } from 'zod';

const zExplainedCursor = z.object({
  /** The log's own cursor. */
  after: z.string().optional(),
  /** Whether no page so far had a record. */
  isEmpty: z.boolean(),
  ignoresCase: z.boolean(),
});
export type ExplainedCursor = z.infer<typeof zExplainedCursor>;

/** A search that has found a record as it was spelled has nothing left to explain, so the log's cursor is enough. */
export function formatExplainedCursor(cursor: ExplainedCursor): string | undefined {
  if (cursor.after === undefined) return undefined;
  return cursor.isEmpty || cursor.ignoresCase ? JSON.stringify(cursor) : cursor.after;
}

/** @throws ColonnadeError `unprocessable` */
export function parseExplainedCursor(cursor: string | undefined): ExplainedCursor {
  if (!cursor?.startsWith('{')) return { after: cursor, isEmpty: cursor === undefined, ignoresCase: false };
  try {
    return zExplainedCursor.parse(JSON.parse(cursor));
  } catch (cause) {
    throw new ColonnadeError('unprocessable', 'cursor: does not belong to this list', {
      field: 'cursor',
      cause,
    });
  }
}
