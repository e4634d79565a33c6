import { FIELD_ID_PATTERN } from '@colonnade/value/outline';
import { z } from 'zod';
import { zValue } from '../bus/codec.ts';
import { batchSchema, buildSubject, defineEndpoint, itemResultSchema } from '../bus/endpoints.ts';
import { zEnc } from '../pillars/enc.ts';
import { zGeneratedValueRecipe } from '../pillars/recipes.ts';
import { zDecryptContext } from './kms.ts';

const zFieldId = z.string().regex(FIELD_ID_PATTERN);
const zKeptFields = z.strictObject({ enc: zValue, ids: z.array(zFieldId).min(1) });

/**
 * Changes the secret fields of outlines. Each item gets a new `$enc` for the same location, containing the fields from
 * `keep`, `also`, `set` and `generate`. No plaintext leaves crypto-kms, so no grant is needed.
 */
export const kmsChangeSecretFields = defineEndpoint({
  subject: buildSubject('kms', 'fields.api'),
  server: 'crypto-kms',
  callers: ['pillar-api'],
  request: z.strictObject({
    items: batchSchema(
      z.strictObject({
        context: zDecryptContext,
        /** The stored `$enc`, and the IDs of the fields to keep. */
        keep: zKeptFields.optional(),
        /** Fields to keep from a second `$enc` for the same location. */
        also: zKeptFields.optional(),
        set: z.array(z.strictObject({ id: zFieldId, value: zValue })),
        generate: z.array(zGeneratedValueRecipe),
      }),
    ),
  }),
  response: z.strictObject({
    /** `made` has an outline for each recipe, with public parts in plaintext and private parts as `!sealed`. */
    items: z.array(itemResultSchema(z.strictObject({ enc: zEnc, made: z.array(zValue) }))),
  }),
});
export type SecretFieldsChange = z.output<typeof kmsChangeSecretFields.request>['items'][number];
