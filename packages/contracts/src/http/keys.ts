import { z } from 'zod';
import { int } from '../bus/codec.ts';
import { KEY_STATES } from '../kms/keys.ts';
import { pageSchema, zPageQuery, zTime } from './common.ts';
import { defineOperation } from './operation.ts';

/** One version of a crypto-kms key, without the key material. */
export const zKeyVersionView = z.strictObject({
  name: z.string(),
  /** `seal` keys encrypt pillar values, and `sign` keys sign workload identities. */
  purpose: z.enum(['seal', 'sign']),
  version: int({ min: 1 }),
  /** The ID that an encrypted value's `$enc` refers to. Tokens refer to a key derived from this version instead. */
  kid: z.string(),
  state: z.enum(KEY_STATES),
  /** Whether the version can decrypt or verify. False if it is below the minimum version or destroyed. */
  opens: z.boolean(),
  /** The number of values encrypted with this version, including past versions of pillars and staged imports. */
  values: int({ min: 0 }),
  /** An upper bound on the number of encryptions with this version. The limit is 2^32. */
  encryptions: int({ min: 0 }),
  created_at: zTime,
  /** When the version starts being used to encrypt or sign. */
  active_from: zTime,
  destroyed_at: zTime.nullable(),
  /** A destroyed version can be restored until this time. */
  erased_after: zTime.nullable(),
});
export const zKeyVersionPage = pageSchema(zKeyVersionView);

export const zKeyVersionBody = z.strictObject({
  version: int({ min: 1, max: 999_999 }),
});

/** The progress of rewrapping stored values with a key's active version. */
export const zRewrapProgress = z.strictObject({
  name: z.string(),
  state: z.enum(['idle', 'running']),
  /** The active version. */
  kid: z.string(),
  /** The number of values that still use versions older than the active one, or than `pending`. */
  left: int({ min: 0 }),
  /** The version that a rotation is about to activate. A run doesn't finish before then. */
  pending: z.strictObject({ kid: z.string(), active_from: zTime }).optional(),
  /** The current or most recent run, or null if there has been none. */
  run: z
    .strictObject({
      by: z.string(),
      kid: z.string(),
      started_at: zTime,
      updated_at: zTime,
      finished_at: zTime.nullable(),
      rewrapped: int({ min: 0 }),
      /** The number of values that could not be decrypted. */
      failed: int({ min: 0 }),
    })
    .nullable(),
});

export const KEY_OPERATIONS = [
  defineOperation('GET /keys', {
    summary: 'Lists the keys of crypto-kms and their versions',
    permission: 'estate:read',
    scope: 'estate',
    team: 'never',
    query: zPageQuery,
    answer: zKeyVersionPage,
  }),
  defineOperation('POST /keys/:name/rotate', {
    summary: 'Creates the next version of a key, which becomes active a minute later',
    permission: 'key:write',
    scope: 'estate',
    team: 'never',
    answer: zKeyVersionView,
    status: 201,
    example: { params: { name: 'pillars' } },
  }),
  defineOperation('GET /keys/:name/rewrap', {
    summary: 'Shows how many stored secrets use older versions of a key',
    permission: 'estate:read',
    scope: 'estate',
    team: 'never',
    answer: zRewrapProgress,
    example: { params: { name: 'pillars' } },
  }),
  defineOperation('POST /keys/:name/rewrap', {
    summary:
      'Rewraps all stored secrets with the newest version of a key once it is active, in the background',
    permission: 'key:write',
    scope: 'estate',
    team: 'never',
    answer: zRewrapProgress,
    status: 202,
    example: { params: { name: 'pillars' } },
  }),
  defineOperation('POST /keys/:name/min-version', {
    summary: 'Bars older versions of a key from use, or allows them again',
    permission: 'key:write',
    scope: 'estate',
    team: 'never',
    body: zKeyVersionBody,
    answer: zKeyVersionPage,
    example: { params: { name: 'pillars' }, body: { version: 1 } },
  }),
  defineOperation('POST /keys/:name/destroy', {
    summary: 'Destroys a barred version of a key. It is erased a week later',
    permission: 'key:write',
    scope: 'estate',
    team: 'never',
    body: zKeyVersionBody,
    answer: zKeyVersionView,
    example: { params: { name: 'pillars' }, body: { version: 1 }, refused: 409 },
  }),
  defineOperation('POST /keys/:name/undestroy', {
    summary: 'Restores a destroyed version of a key, unless it has already been erased',
    permission: 'key:write',
    scope: 'estate',
    team: 'never',
    body: zKeyVersionBody,
    answer: zKeyVersionView,
    example: { params: { name: 'pillars' }, body: { version: 1 }, refused: 409 },
  }),
] as const;
