import { z } from 'zod';
import { zCollectionId, zMasterId, zMinionId, zTgtType } from '../names.ts';
import { pageOf, zCursor } from './common.ts';
import { operation } from './operation.ts';

const zExposed = z.strictObject({
  pid: z.string(),
  tgt_type: zTgtType,
  tgt_id: z.string(),
  pillarenv: z.string(),
  name: z.string(),
  /** The path of a secret field. Empty: the whole value. */
  field: z.string(),
  why: z.array(z.enum(['wrote', 'revealed', 'was-plain', 'purged', 'scope', 'former-scope', 'referred'])),
  /** The command that rotates or replaces it, quoted for a POSIX shell. */
  command: z.string(),
});
export type Exposed = z.infer<typeof zExposed>;

const zExposure = pageOf(zExposed).extend({
  /** What this page could not see, as sentences. */
  limits: z.array(z.string()),
});

export const EXPOSURE_OPERATIONS = [
  operation('GET /exposure', {
    summary:
      'Lists the present secrets that a user or a minion may know. A page may be empty and still have a `next_cursor`, and two pages may name the same secret',
    permission: 'audit:read',
    scope: 'estate',
    floor: true,
    query: z.strictObject({
      user: z.string().min(1, 'is empty').max(512, 'is longer than 512 characters').optional(),
      master: zMasterId.optional(),
      minion_id: zMinionId.optional(),
      collections: z
        .string()
        .refine(
          (ids) => ids.split(',').every((id) => zCollectionId.safeParse(id).success),
          'must be ids of collections',
        )
        .optional(),
      cursor: zCursor.optional(),
    }),
    answer: zExposure,
    fields: {
      user: 'The user, as history and audit log name them. Not with a minion.',
      master: 'The master of the minion.',
      minion_id: 'The minion, which may be deleted.',
      collections: 'Former collections of the minion that its history lacks, separated by commas.',
    },
    example: { query: { master: 'salt-west', minion_id: 'web-1.example' } },
  }),
] as const;
