import { z } from 'zod';
import { int } from '../codec.ts';
import { KEY_STATES } from '../kms-keys.ts';
import { pageOf, zPageQuery, zTime } from './common.ts';
import { operation } from './operation.ts';

/** One version of a key of the KMS, without the key. */
export const zKeyVersionView = z.strictObject({
  name: z.string(),
  /** What it is for: values of pillars, or identities of workloads. */
  purpose: z.enum(['seal', 'sign']),
  version: int({ min: 1 }),
  /** What `$enc` of a sealed value names it by; a token names the key that was derived from it. */
  kid: z.string(),
  state: z.enum(KEY_STATES),
  /** Or verifies. False below the least version, and when it is destroyed. */
  opens: z.boolean(),
  /** Values stored under it: pillars, all their versions, and what imports have staged. */
  values: int({ min: 0 }),
  /** At most so many encryptions were done with it; 2^32 are the limit. */
  encryptions: int({ min: 0 }),
  created_at: zTime,
  /** From then on it seals, or signs. */
  active_from: zTime,
  destroyed_at: zTime.nullable(),
  /** A destroyed one can be taken back until then. */
  erased_after: zTime.nullable(),
});
export const zKeyVersionPage = pageOf(zKeyVersionView);

/** One version of a key, of which something is asked. */
export const zKeyVersionAsk = z.strictObject({
  version: int({ min: 1, max: 999_999 }),
});

/** How far the stored values of a key are brought under the version that seals. */
export const zRewrapView = z.strictObject({
  name: z.string(),
  state: z.enum(['idle', 'running']),
  /** The version that seals. */
  kid: z.string(),
  /** Values under older versions now. */
  left: int({ min: 0 }),
  /** The run under way, or the last one. Null: there was none. */
  run: z
    .strictObject({
      by: z.string(),
      kid: z.string(),
      started_at: zTime,
      updated_at: zTime,
      finished_at: zTime.nullable(),
      rewrapped: int({ min: 0 }),
      /** Values that do not open in their place. */
      failed: int({ min: 0 }),
    })
    .nullable(),
});

export const KEY_OPERATIONS = [
  operation('GET /keys', {
    summary: 'Lists the keys of crypto-kms and their versions',
    permission: 'estate:read',
    scope: 'estate',
    query: zPageQuery,
    answer: zKeyVersionPage,
  }),
  operation('POST /keys/:name/rotate', {
    summary: 'Creates the next version of a key. It is used a minute later',
    permission: 'key:write',
    scope: 'estate',
    answer: zKeyVersionView,
    status: 201,
    example: { params: { name: 'pillars' } },
  }),
  operation('GET /keys/:name/rewrap', {
    summary: 'Shows how many stored secrets use older versions of a key',
    permission: 'estate:read',
    scope: 'estate',
    answer: zRewrapView,
    example: { params: { name: 'pillars' } },
  }),
  operation('POST /keys/:name/rewrap', {
    summary: 'Rewraps all stored secrets with the active version of a key, in the background',
    permission: 'key:write',
    scope: 'estate',
    answer: zRewrapView,
    status: 202,
    example: { params: { name: 'pillars' } },
  }),
  operation('POST /keys/:name/min-version', {
    summary: 'Bars older versions of a key, or allows them again',
    permission: 'key:write',
    scope: 'estate',
    body: zKeyVersionAsk,
    answer: zKeyVersionPage,
    example: { params: { name: 'pillars' }, body: { version: 1 } },
  }),
  operation('POST /keys/:name/destroy', {
    summary: 'Destroys a barred version of a key. It is erased a week later',
    permission: 'key:write',
    scope: 'estate',
    body: zKeyVersionAsk,
    answer: zKeyVersionView,
    example: { params: { name: 'pillars' }, body: { version: 1 }, refused: 409 },
  }),
  operation('POST /keys/:name/undestroy', {
    summary: 'Restores a destroyed version of a key that is not erased yet',
    permission: 'key:write',
    scope: 'estate',
    body: zKeyVersionAsk,
    answer: zKeyVersionView,
    example: { params: { name: 'pillars' }, body: { version: 1 }, refused: 409 },
  }),
] as const;
