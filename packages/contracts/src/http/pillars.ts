import { VALUE_TYPES } from '@colonnade/value';
import { z } from 'zod';
import { int, zValue } from '../bus/codec.ts';
import {
  TGT_TYPES,
  zCollectionId,
  zMasterIdOrServices,
  zMinionId,
  zPillarName,
  zPlainEnv,
  zTgtType,
  zUserSub,
} from '../names.ts';
import { pageSchema, secretField, secretIfMarked, secretIfRefusedOrMarked, zTime } from './common.ts';
import { zForceQuery } from './effects.ts';
import { defineOperation } from './operation.ts';

/**
 * `POST /pillars`. The target's ID can also be sent as `tgt_id`. As in Salt.Box, `pillarenv` is accepted but always
 * overwritten.
 */
export const zPillarCreate = z.strictObject({
  tgt_type: z.enum(TGT_TYPES, 'must be "root", "collection", "minion", "task" or "task_tpl"'),
  name: zPillarName,
  value: secretField(zValue, secretIfRefusedOrMarked).optional(),
  /** An alternative to `value`. It can contain new secrets in plaintext. */
  outline: secretField(zValue).optional(),
  hidden: z.boolean('must be true or false').optional(),
  is_secret: z.boolean('must be true or false').optional(),
  created_by: zUserSub.optional(),
  /** Applies only if `tgt_type` is `root`. */
  env: zPlainEnv.optional(),
  /** Applies only if `tgt_type` is `minion`. */
  minion_id: zMinionId.optional(),
  master: zMasterIdOrServices.optional(),
  /** Applies only if `tgt_type` is `collection`. */
  collection_id: zCollectionId.optional(),
  tgt_id: z.string().min(1, 'tgt_id is empty').max(512, 'tgt_id is too long').optional(),
  pillarenv: z.string().max(4096, 'pillarenv is too long').optional(),
});
export type PillarCreate = z.infer<typeof zPillarCreate>;

export const zPillarUpdate = z.strictObject({ value: secretField(zValue, secretIfRefusedOrMarked) });

const zOutlineUpdate = z.strictObject({
  outline: secretField(zValue),
  hidden: z.boolean('must be true or false').optional(),
});

/** Extra response fields for a pillar with an outline. Its `value` is masked like a secret's. */
export const OUTLINE_FIELDS = { outline: secretField(zValue).optional(), hidden: z.boolean().optional() };

/** A pillar as the API shows it. A secret's value is replaced with SECRET_MASK. */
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
  /** The clock of the pillar's last change. */
  clock: int(),
  /** The same value as the ETag header. */
  etag: z.string(),
});
export type PillarView = z.infer<typeof zPillarView>;

/** `POST /pillars/{pid}/unseal`. The value was a secret until this request, so it is not recorded. */
export const zPillarUnsealed = zPillarView.extend({ value: secretField(zValue) });

export const zPillarPage = pageSchema(zPillarView);

export const PILLAR_OPERATIONS = [
  defineOperation('POST /pillars', {
    summary: 'Creates a pillar. A secret is encrypted before it is stored',
    permission: 'pillar:write',
    scope: 'target',
    team: 'own',
    reviewable: true,
    query: zForceQuery,
    idempotency: 'kept',
    body: zPillarCreate,
    answer: zPillarView,
    status: 201,
    fields: {
      outline:
        'A structured value with markers for secret fields, references and generated values. Use it instead of `value`.',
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
  defineOperation('PUT /pillars/:pid', {
    summary: 'Changes the value of a plain pillar',
    permission: 'pillar:write',
    scope: 'target',
    team: 'own',
    reviewable: true,
    query: zForceQuery,
    body: zPillarUpdate,
    answer: zPillarView,
    ifMatch: '/pillars/:pid',
    example: { params: { pid: '$motd' }, body: { value: 'good morning' } },
  }),
  defineOperation('PUT /pillars/:pid/outline', {
    summary:
      "Sets a pillar's structured value: its plain fields, secret fields, references and generated values",
    permission: 'pillar:write',
    scope: 'target',
    team: 'own',
    reviewable: true,
    query: zForceQuery,
    body: zOutlineUpdate,
    answer: zPillarView,
    ifMatch: '/pillars/:pid',
    fields: {
      outline:
        'The complete structured value. `{"!secret": null}` keeps the existing secret field at that path.',
      hidden: 'Minions get the pillar only through references. Default: unchanged.',
    },
    example: { params: { pid: '$mail' }, body: { outline: { port: 587, password: { '!secret': null } } } },
  }),
  defineOperation('GET /pillars/:pid', {
    summary: "Shows one pillar. A secret's value is shown as `*******`",
    permission: 'estate:read',
    scope: 'target',
    team: 'own',
    answer: zPillarView,
    example: { params: { pid: '$motd' } },
  }),
  defineOperation('DELETE /pillars/:pid', {
    summary: 'Deletes a pillar but keeps its history',
    permission: 'pillar:write',
    scope: 'target',
    team: 'own',
    reviewable: true,
    query: zForceQuery.extend({ unmerge: z.enum(['true', 'false'], 'must be "true" or "false"').optional() }),
    ifMatch: '/pillars/:pid',
    fields: {
      unmerge: "Also remove the pillar's name from `colonnade_merge` in its scope, in the same change.",
    },
    example: { params: { pid: '$motd' } },
  }),
  defineOperation('POST /pillars/:pid/seal', {
    summary: 'Turns a plain pillar into a secret, and removes the plaintext values from its history',
    permission: 'pillar:write',
    scope: 'target',
    team: 'own',
    reviewable: true,
    query: zForceQuery,
    answer: zPillarView,
    ifMatch: '/pillars/:pid',
    example: { params: { pid: '$motd' } },
  }),
  defineOperation('POST /pillars/:pid/unseal', {
    summary: 'Turns a secret into a plain pillar. Also requires `pillar:write`',
    permission: 'secret:reveal',
    scope: 'target',
    team: 'own',
    reviewable: true,
    query: zForceQuery,
    body: z
      .strictObject({
        field: z.string().max(4096).optional(),
        except: z.array(z.string().max(4096)).max(200).optional(),
      })
      .optional(),
    fields: {
      field:
        'Unseal only the secret fields at and below this path of a structured value. Empty means all fields.',
      except: 'Paths of the fields that stay secret.',
    },
    answer: zPillarUnsealed,
    ifMatch: '/pillars/:pid',
    example: { params: { pid: '$motd' } },
  }),
] as const;

export const zRevealedSecret = z.strictObject({
  pid: z.string(),
  name: z.string(),
  value: secretField(zValue),
  clock: int(),
});

/** An empty field is rejected, because a script with an unset variable would otherwise get all the secret fields. */
const zFieldQuery = z.strictObject({ field: z.string().min(1, 'is empty').max(4096).optional() });

export const REVEAL_OPERATIONS = [
  defineOperation('POST /pillars/:pid/reveal', {
    summary: 'Shows the value of one secret',
    permission: 'secret:reveal',
    scope: 'target',
    team: 'own',
    idempotency: 'refused',
    query: zFieldQuery.extend({ proposal: z.string().min(1, 'is empty').max(64).optional() }),
    answer: zRevealedSecret,
    fields: {
      proposal: "Show the secret that this open proposal would write. `clock` is then the proposal's.",
      field:
        'Path of the field to show in a structured value. Default: all fields. References are not followed.',
    },
    example: { params: { pid: '$key' } },
  }),
  defineOperation('GET /pillars/:pid/type', {
    summary: 'Shows the type of a value, even a secret. The type is `null` if crypto-kms does not report it',
    permission: 'pillar:write',
    scope: 'target',
    team: 'own',
    query: zFieldQuery,
    fields: { field: 'Path of a secret field in a structured value.' },
    answer: z.strictObject({ type: z.enum(VALUE_TYPES).nullable() }),
    example: { params: { pid: '$key' } },
  }),
] as const;
