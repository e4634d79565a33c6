import { VALUE_TYPES } from '@colonnade/value';
import { z } from 'zod';
import { int, zValue } from '../codec.ts';
import {
  TGT_TYPES,
  zCollectionId,
  zMasterId,
  zMinionId,
  zOwnEnv,
  zPillarName,
  zTgtType,
  zUserSub,
} from '../names.ts';
import { pageOf, secretField, secretIfMarked, secretIfRefused, zTime } from './common.ts';
import { zForceQuery } from './effects.ts';
import { operation } from './operation.ts';

/**
 * `POST /pillars`. `tgt_id` may be sent as the id of the target; `pillarenv` may be sent and is always overwritten
 *, as in Salt.Box.
 */
export const zPillarCreate = z.strictObject({
  tgt_type: z.enum(TGT_TYPES, 'must be "root", "collection", "minion", "task" or "task_tpl"'),
  name: zPillarName,
  value: secretField(zValue, secretIfRefused).optional(),
  /** In place of `value`. It may hold new secrets. */
  outline: secretField(zValue).optional(),
  hidden: z.boolean('must be true or false').optional(),
  is_secret: z.boolean('must be true or false').optional(),
  created_by: zUserSub.optional(),
  /** With tgt_type root. */
  env: zOwnEnv.optional(),
  /** With tgt_type minion. */
  minion_id: zMinionId.optional(),
  master: zMasterId.optional(),
  /** With tgt_type collection. */
  collection_id: zCollectionId.optional(),
  tgt_id: z.string().min(1, 'tgt_id is empty').max(512, 'tgt_id is too long').optional(),
  pillarenv: z.string().max(4096, 'pillarenv is too long').optional(),
});
export type PillarCreate = z.infer<typeof zPillarCreate>;

/** `PUT /pillars/{pid}` */
export const zPillarUpdate = z.strictObject({ value: secretField(zValue, secretIfRefused) });

/** `PUT /pillars/{pid}/outline` */
const zOutlineUpdate = z.strictObject({
  outline: secretField(zValue),
  hidden: z.boolean('must be true or false').optional(),
});

/** What answers add for a pillar with an outline. Its `value` is masked, so earlier clients see a secret. */
export const OUTLINE_FIELDS = { outline: secretField(zValue).optional(), hidden: z.boolean().optional() };

/** A pillar as shown; a secret's value is SECRET_MASK. */
export const zPillarView = z.strictObject({
  pid: z.string(),
  tgt_type: zTgtType,
  tgt_id: z.string(),
  pillarenv: z.string(),
  name: z.string(),
  value: secretField(zValue, secretIfMarked),
  is_secret: z.boolean(),
  ...OUTLINE_FIELDS,
  created_by: z.string(),
  updated_by: z.string(),
  created_at: zTime,
  updated_at: zTime,
  /** Tick of its last change. */
  clock: int(),
  /** As in the ETag header. */
  etag: z.string(),
});
export type PillarView = z.infer<typeof zPillarView>;

/** `POST /pillars/{pid}/unseal`: what was a secret until now. */
export const zPillarUnsealed = zPillarView.extend({ value: secretField(zValue) });

export const zPillarPage = pageOf(zPillarView);

export const PILLAR_OPERATIONS = [
  operation('POST /pillars', {
    summary: 'Creates a pillar. A secret is encrypted before it is stored',
    permission: 'pillar:write',
    scope: 'target',
    reviewable: true,
    query: zForceQuery,
    idempotency: 'kept',
    body: zPillarCreate,
    answer: zPillarView,
    status: 201,
    fields: {
      outline:
        'In place of `value`: a value with markers for secret fields, references and generated values.',
      hidden: 'Minions get the pillar only through references. Default: `false`.',
      is_secret: 'Encrypt the value. Default: `false`.',
      created_by: 'Must be the caller.',
      pillarenv: 'Ignored: the server sets it.',
    },
    example: {
      body: { tgt_type: 'root', name: 'motd', value: { text: 'hello', level: 1 } },
      keep: { motd: 'pid' },
    },
    moreExamples: [
      {
        body: { tgt_type: 'root', name: 'db_key', value: 's3cret', is_secret: true },
        keep: { key: 'pid', key_clock: 'clock' },
      },
      {
        body: { tgt_type: 'root', name: 'mail', outline: { port: 25, password: { '!secret': 'example' } } },
        keep: { mail: 'pid' },
      },
      {
        body: {
          tgt_type: 'root',
          name: 'cache',
          outline: { password: { '!generate': { type: 'password' } } },
        },
        keep: { generated: 'pid' },
      },
    ],
  }),
  operation('PUT /pillars/:pid', {
    summary: 'Changes the value of a plain pillar',
    permission: 'pillar:write',
    scope: 'target',
    reviewable: true,
    query: zForceQuery,
    body: zPillarUpdate,
    answer: zPillarView,
    ifMatch: '/pillars/:pid',
    example: { params: { pid: '$motd' }, body: { value: 'good morning' } },
  }),
  operation('PUT /pillars/:pid/outline', {
    summary: 'Sets the outline of a pillar: its plain fields, secret fields, references and generated values',
    permission: 'pillar:write',
    scope: 'target',
    reviewable: true,
    query: zForceQuery,
    body: zOutlineUpdate,
    answer: zPillarView,
    ifMatch: '/pillars/:pid',
    fields: {
      outline: 'The whole outline. `{"!secret": null}` keeps the secret field at its path.',
      hidden: 'Minions get the pillar only through references. Default: as it is.',
    },
    example: { params: { pid: '$mail' }, body: { outline: { port: 587, password: { '!secret': null } } } },
  }),
  operation('GET /pillars/:pid', {
    summary: 'Shows one pillar. The value of a secret is `*******`',
    permission: 'estate:read',
    scope: 'target',
    answer: zPillarView,
    example: { params: { pid: '$motd' } },
  }),
  operation('DELETE /pillars/:pid', {
    summary: 'Deletes a pillar. Its history stays',
    permission: 'pillar:write',
    scope: 'target',
    reviewable: true,
    query: zForceQuery,
    ifMatch: '/pillars/:pid',
    example: { params: { pid: '$motd' } },
  }),
  operation('POST /pillars/:pid/seal', {
    summary: 'Makes a plain pillar a secret, and removes the plain values of its history',
    permission: 'pillar:write',
    scope: 'target',
    reviewable: true,
    query: zForceQuery,
    answer: zPillarView,
    ifMatch: '/pillars/:pid',
    example: { params: { pid: '$motd' } },
  }),
  operation('POST /pillars/:pid/unseal', {
    summary: 'Makes a secret a plain pillar. Needs `pillar:write` too',
    permission: 'secret:reveal',
    scope: 'target',
    reviewable: true,
    query: zForceQuery,
    answer: zPillarUnsealed,
    ifMatch: '/pillars/:pid',
    example: { params: { pid: '$motd' } },
  }),
] as const;

/** `POST /pillars/{pid}/reveal` */
export const zPillarReveal = z.strictObject({
  pid: z.string(),
  name: z.string(),
  value: secretField(zValue),
  clock: int(),
});

/** An empty field is refused, because a script with an unset variable would get all secrets. */
const zFieldQuery = z.strictObject({ field: z.string().min(1, 'is empty').max(4096).optional() });

export const REVEAL_OPERATIONS = [
  operation('POST /pillars/:pid/reveal', {
    summary: 'Shows the value of one secret',
    permission: 'secret:reveal',
    scope: 'target',
    idempotency: 'refused',
    query: zFieldQuery,
    answer: zPillarReveal,
    fields: {
      field:
        'For an outline, the path of the field to show. Default: all fields. References are not followed.',
    },
    example: { params: { pid: '$key' } },
  }),
  operation('GET /pillars/:pid/type', {
    summary: 'Shows the type of a value, also of a secret. It is `null` if crypto-kms does not say',
    permission: 'pillar:write',
    scope: 'target',
    query: zFieldQuery,
    fields: { field: 'For an outline, the path of a secret field.' },
    answer: z.strictObject({ type: z.enum(VALUE_TYPES).nullable() }),
    example: { params: { pid: '$key' } },
  }),
] as const;
