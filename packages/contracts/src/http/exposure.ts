import { z } from 'zod';
import { int } from '../bus/codec.ts';
import { zServiceName } from '../identity/service-name.ts';
import { zCollectionId, zMasterId, zMinionId, zTgtType } from '../names.ts';
import { pageSchema, zCursor, zTime } from './common.ts';
import { defineOperation } from './operation.ts';

const zExposedSecret = z.strictObject({
  pid: z.string(),
  tgt_type: zTgtType,
  tgt_id: z.string(),
  pillarenv: z.string(),
  name: z.string(),
  /** The path of a secret field. Empty for the whole value. */
  field: z.string(),
  why: z.array(
    z.enum(['wrote', 'revealed', 'was-plain', 'purged', 'scope', 'former-scope', 'referred', 'looked-up']),
  ),
  /** The command that rotates or replaces the secret, quoted for a POSIX shell. */
  command: z.string(),
  /** Set if the secret exists only in this open proposal. The command then closes the proposal. */
  proposal: z.string().optional(),
});
export type ExposedSecret = z.infer<typeof zExposedSecret>;

const zExposure = pageSchema(zExposedSecret).extend({
  /** Sentences that describe what could not be checked for this page. */
  limits: z.array(z.string()),
  /** How many lookup secrets a minion could have got, if any. Those that no page lists were never sent to it. */
  lookup_secrets: int({ min: 1 }).optional(),
});

const zSecretRecipient = z.strictObject({
  kind: z.enum(['user', 'service', 'task', 'master', 'minion']),
  /** For a minion, `MASTER/ID`. */
  name: z.string(),
  /** `scope` means that it could have got the secret, but that no record on this page says so. */
  why: z.array(z.enum(['wrote', 'revealed', 'merged', 'looked-up', 'scope'])),
  /** When it last wrote or got the secret. */
  last_at: zTime.optional(),
  /** The ID of the enrollment with which a service read it. */
  enrollment: z.string().optional(),
  /** Set if the minion or service has since been deleted or renamed. */
  is_deleted: z.boolean().optional(),
});
export type SecretRecipient = z.infer<typeof zSecretRecipient>;

const zSecretExposure = pageSchema(zSecretRecipient).extend({
  /** Sentences that say why recipients may be missing. */
  gaps: z.array(z.string()),
  /** Sentences that say what the list covers. */
  notes: z.array(z.string()),
});

export const EXPOSURE_OPERATIONS = [
  defineOperation('GET /pillars/:pid/exposure', {
    summary:
      'Lists who got a secret or could have, even if it was deleted. Read every page: an empty one can still have a `next_cursor`, a recipient can appear on several, and any of them can have `gaps`',
    permission: 'audit:read',
    scope: 'estate',
    team: 'never',
    floor: true,
    query: z.strictObject({ cursor: zCursor.optional() }),
    answer: zSecretExposure,
    example: { params: { pid: '$mail' } },
  }),
  defineOperation('GET /exposure', {
    summary:
      'Lists the current secrets that a user, a minion or a service may know. An empty page can still have a `next_cursor`, and a secret can appear on several pages. For a minion, `lookup_secrets` counts the lookup secrets that it could have got, and only those that may have been sent are listed',
    permission: 'audit:read',
    scope: 'estate',
    team: 'never',
    floor: true,
    query: z.strictObject({
      user: z.string().min(1, 'is empty').max(512, 'is longer than 512 characters').optional(),
      master: zMasterId.optional(),
      minion_id: zMinionId.optional(),
      service: zServiceName.optional(),
      collections: z
        .string()
        .refine(
          (ids) => ids.split(',').every((id) => zCollectionId.safeParse(id).success),
          'must be a list of collection IDs',
        )
        .optional(),
      cursor: zCursor.optional(),
    }),
    answer: zExposure,
    fields: {
      user: 'The user, as named in the history and the audit log. If no record names them, the last page is a 404. Cannot be combined with a minion or a service.',
      master: "The minion's master.",
      minion_id: 'The minion, even a deleted one.',
      service: 'The service, even a deleted one.',
      collections:
        'Comma-separated collections that the minion or service once belonged to but that are missing from its history.',
    },
    example: { query: { master: 'salt-west', minion_id: 'web-1.example' } },
  }),
] as const;
