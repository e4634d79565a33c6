import { z } from 'zod';
import { int } from '../bus/codec.ts';
import { LIMITS } from '../limits.ts';
import { APPROVAL_EXEMPT_WRITE_KINDS, zCollectionId, zUserSub } from '../names.ts';
import { pageSchema, zPageQuery, zWarnings } from './common.ts';
import { defineOperation, UPSERT_PRECONDITION_HEADER_DOCS } from './operation.ts';
import { zRepositoryId } from './repositories.ts';

const boundedList = <S extends z.ZodType>(item: S) => z.array(item).max(LIMITS.protectionEntries);

const ROUTINE_SUFFIX = new RegExp(`:(?:${APPROVAL_EXEMPT_WRITE_KINDS.join('|')})$`, 'u');
const zTrusted = z
  .string()
  .refine(
    (entry) => zUserSub.safeParse(entry.replace(ROUTINE_SUFFIX, '')).success,
    'must be USER:tasks, USER:inventories, USER:deletions, or a user name for all three',
  );

const zProtectionUpdate = z.strictObject({
  collection: zCollectionId.nullable(),
  approvers: boundedList(zUserSub),
  approver_groups: boundedList(z.string().min(1).max(LIMITS.oidcGroupChars)).optional(),
  approvals: int({ min: 1, max: LIMITS.protectionEntries }).optional(),
  via: zRepositoryId.nullable().optional(),
  trusted: boundedList(zTrusted).optional(),
  on_call: boundedList(zUserSub).optional(),
  tokens: boundedList(z.string().regex(/^[0-9a-f]{16,32}$/u, 'must be the id of an API token')).optional(),
});

export const zProtectionView = z.strictObject({
  id: z.string(),
  /** Null if the protection covers all minions. */
  collection: z.string().nullable(),
  approvers: z.array(z.string()),
  /** Omitted if there are none. */
  approver_groups: z.array(z.string()).optional(),
  approvals: int(),
  via: z.string().nullable(),
  trusted: z.array(z.string()),
  on_call: z.array(z.string()),
  tokens: z.array(z.string()),
  clock: int(),
  etag: z.string(),
});

export const PROTECTION_OPERATIONS = [
  defineOperation('PUT /protections/:id', {
    summary: 'Creates or changes a protection. A change needs approval under the existing protection',
    permission: 'review:write',
    scope: 'estate',
    team: 'never',
    reviewable: true,
    params: z.strictObject({ id: zRepositoryId }),
    body: zProtectionUpdate,
    /** `notes` lists the tokens that count as separate users, and the users who cannot act yet. */
    answer: zProtectionView.extend({ notes: z.array(z.string()), warnings: zWarnings }),
    status: 201,
    otherStatus: 200,
    ifMatch: '/protections/:id',
    conditions: UPSERT_PRECONDITION_HEADER_DOCS,
    fields: {
      collection: 'The collection to protect, including its descendants, or `null` for all minions.',
      approvers: 'The users who may approve. It may be empty if there are `approver_groups`.',
      approver_groups:
        'Groups whose members may approve. If people sign in, these are groups in `sign_in.people.roles`. Otherwise they are teams.',
      approvals: 'Number of approvals required. Default: 1.',
      via: 'A repository whose CI jobs can apply changes without approval.',
      trusted:
        'Users who need no approval for one kind of write: `USER:tasks`, `USER:inventories` or `USER:deletions` (of minions). A bare name grants all three.',
      on_call: 'Users besides admins who may make emergency writes.',
      tokens:
        'IDs of API tokens that count under their own names although they are newer than the protection.',
    },
    example: {
      params: { id: 'prod' },
      body: { collection: 'production', approvers: ['lead', 'deputy'] },
      ifNoneMatch: true,
      refused: 422,
    },
  }),
  defineOperation('GET /protections', {
    summary: 'Lists protections. A team sees only those that concern it',
    permission: 'estate:read',
    scope: 'none',
    team: 'own',
    query: zPageQuery,
    answer: pageSchema(zProtectionView),
    example: {},
  }),
  defineOperation('GET /protections/:id', {
    summary: 'Shows one protection',
    permission: 'estate:read',
    scope: 'none',
    team: 'own',
    answer: zProtectionView,
    example: { params: { id: 'prod' }, refused: 404 },
  }),
  defineOperation('DELETE /protections/:id', {
    summary: 'Deletes a protection. This needs approval under that protection',
    permission: 'review:write',
    scope: 'estate',
    team: 'never',
    reviewable: true,
    ifMatch: '/protections/:id',
    example: { params: { id: 'prod' }, refused: 404 },
  }),
] as const;
