import { z } from 'zod';
import { zValue } from '../bus/codec.ts';
import { buildSubject, defineEndpoint } from '../bus/endpoints.ts';
import { secretField } from '../http/common.ts';
import { zMasterId, zMinionId, zTgtType } from '../names.ts';
import { MERGE_STRATEGIES } from './merge-options.ts';

/** hook-runner's record of the last generation that the hooks accepted for each minion. */

/**
 * Identifies the stored pillars that each secret in a compiled pillar comes from. crypto-kms needs a secret's target to
 * decrypt it.
 */
export const zSecretSources = z.array(
  z.strictObject({
    name: z.string(),
    strategy: z.enum(MERGE_STRATEGIES),
    layers: z.array(
      z.strictObject({ tgt_type: zTgtType, tgt_id: z.string(), pillarenv: z.string(), value: zValue }),
    ),
  }),
);
export type SecretSources = z.infer<typeof zSecretSources>;

/** Comes with the sources, once the store is migrated. hook-runner only stores it. */
export const zProvenance = z.strictObject({
  /** The name and digest of each stored pillar that was merged, so that a request for some of the scopes can be answered. */
  scopes: z.array(
    z.strictObject({ pillarenv: z.string(), digests: z.array(z.tuple([z.string(), z.string()])) }),
  ),
  /** Proves that a merger compiled this for the minion. Present while the store says that a node-ready hook is installed. */
  signature: z.string().optional(),
});
export type Provenance = z.infer<typeof zProvenance>;

const zMinion = z.strictObject({ master: zMasterId, minion_id: zMinionId });

/** Returns a minion's accepted pillar, with secrets still encrypted. Errors: not_found (there is none). */
export const hooksGetAcceptedPillar = defineEndpoint({
  subject: buildSubject('policies', 'accepted'),
  server: 'hook-runner',
  callers: ['pillar-merger'],
  request: zMinion,
  response: z.strictObject({
    generation: z.string().optional(),
    pillar: zValue,
    sources: zSecretSources.optional(),
    provenance: zProvenance.optional(),
  }),
});
export type HookAcceptedPillar = z.output<typeof hooksGetAcceptedPillar.response>;

export const zMinionGenerationStatus = z.strictObject({
  /**
   * The last generation that the hooks accepted. Null if there is none, or if that generation had no policy rule and
   * was not meant to be served.
   */
  id: z.string().nullable(),
  /** The names of the pillars that have changed since that generation. */
  waiting: z.array(z.string()),
  /** Why those changes are waiting, if a recent generation failed for the minion. It can include a hook's output. */
  reason: secretField(z.string()).optional(),
});

/** A directive of a policy rule. It is expected to report a result unless it was discarded. */
const zExpectedDirective = z.strictObject({
  /** `RULE/DIRECTIVE` */
  id: z.string(),
  policy: z.string(),
  /** A digest of the directive's parameters and its technique's files. */
  digest: z.string().optional(),
  /** Why the directive does not run. */
  discarded: z.string().optional(),
});
export type ExpectedDirective = z.infer<typeof zExpectedDirective>;

export const zMinionPolicyStatus = z.strictObject({
  generation: zMinionGenerationStatus,
  expected: z.array(zExpectedDirective),
});

/**
 * Returns a minion's generation, its pending changes and the directives expected to report. Errors: unknown_master,
 * unknown_minion.
 */
export const hooksGetMinionPolicyStatus = defineEndpoint({
  subject: buildSubject('hooks', 'minion-policies'),
  server: 'hook-runner',
  callers: ['pillar-api'],
  request: zMinion.extend({
    /** Asks only for the accepted pillar's `sources`, provided that they include one of these names. */
    sources_with: z.array(z.string()).optional(),
  }),
  response: zMinionPolicyStatus.extend({ sources: zSecretSources.optional() }),
});
