import { ColonnadeError } from '@colonnade/contracts';
import { z } from 'zod';

/** The stages of the search for a user's secrets, in order. */
export const USER_SEARCH_STAGES = [
  'tokens',
  'reveals',
  'unseals',
  'pillars',
  'deleted',
  'proposals',
  'services',
  'masters',
  'repositories',
  'records',
] as const;

const zUserExposureCursor = z.object({
  stage: z.enum(USER_SEARCH_STAGES),
  after: z.string().optional(),
  /** The names of tokens that the user created and that only the audit log remembers. */
  carried: z.array(z.string()),
  /** Whether `carried` has grown since the current stage began. */
  hasGrown: z.boolean(),
  /** Whether any record so far has named the user. */
  isKnown: z.boolean(),
});
export type UserExposureCursor = z.infer<typeof zUserExposureCursor>;

export function formatUserExposureCursor(cursor: UserExposureCursor): string {
  return JSON.stringify(cursor);
}

/** @throws ColonnadeError `unprocessable` */
export function parseUserExposureCursor(cursor: string | undefined): UserExposureCursor {
  const start: UserExposureCursor = { stage: 'tokens', carried: [], hasGrown: false, isKnown: false };
  if (cursor === undefined) return start;
  try {
    return zUserExposureCursor.parse(JSON.parse(cursor));
  } catch (cause) {
    throw new ColonnadeError('unprocessable', 'cursor: does not belong to this list', {
      field: 'cursor',
      cause,
    });
  }
}
