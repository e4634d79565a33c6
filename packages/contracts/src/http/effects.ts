import { z } from 'zod';
import { int, zValue } from '../codec.ts';
import { zPillarName, zTgtType } from '../names.ts';
import { pageOf, secretField, zPageQuery } from './common.ts';
import { operation } from './operation.ts';

/** The query of the operations that change pillars. */
export const zForceQuery = z.strictObject({
  force: z.enum(['true', 'false'], 'must be "true" or "false"').optional(),
});

/** The minions that a row is about. */
const WHO = {
  /** The row holds only for minions that ask for this environment beside `auto`. */
  env: z.string().optional(),
  count: int(),
  /** The first ten, as `master/id`. */
  minions: z.array(z.string()),
  /** The row also holds for a new minion without memberships. */
  new_minion: z.boolean(),
};

/** A place where merged pillars do not fit a schema. `scope` is that of the schema: `base` or `collection ID`. */
export const zMisfit = z.strictObject({
  name: z.string(),
  path: z.string(),
  reason: z.string(),
  scope: z.string(),
  ...WHO,
});
export type Misfit = z.output<typeof zMisfit>;

/** What a change does to the merged pillars of all minions. */
export const zEffects = z.strictObject({
  /** How many minions get another pillar, or a broken reference. */
  affected: int(),
  /** One row for each distinct path, old value and new value. Secrets are masked. */
  changes: z.array(
    z.strictObject({
      path: z.string(),
      before: secretField(zValue).optional(),
      after: secretField(zValue).optional(),
      secret: z.enum(['gained', 'lost', 'changed']).optional(),
      ...WHO,
    }),
  ),
  /** The references that newly break. Such a minion gets an error in place of its pillar. */
  broken: z.array(z.strictObject({ path: z.string(), reason: z.string(), ...WHO })),
  /** What newly breaks a schema. Left out: nothing does. */
  misfits: z.array(zMisfit).optional(),
  /** Rows were left out. The counts are complete. */
  more: z.boolean(),
});
export type Effects = z.output<typeof zEffects>;

/** A pillar that refers to a name. */
export const zReferrer = z.strictObject({
  pid: z.string(),
  tgt_type: zTgtType,
  tgt_id: z.string(),
  pillarenv: z.string(),
  name: z.string(),
  /** The first hundred. `field` is the path of the marker, and `to` the path that it names. */
  references: z.array(z.strictObject({ field: z.string(), tag: z.string(), to: z.string() })),
});
export type Referrer = z.output<typeof zReferrer>;

export const REFERENCE_OPERATIONS = [
  operation('GET /references', {
    summary: 'Lists the pillars that refer to a name',
    permission: 'estate:read',
    scope: 'target',
    query: zPageQuery.extend({ name: zPillarName }),
    answer: pageOf(zReferrer),
    fields: { name: 'The name of the pillar that is referred to.' },
    example: { query: { name: 'motd' } },
  }),
] as const;
