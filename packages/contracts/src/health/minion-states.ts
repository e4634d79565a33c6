import { z } from 'zod';
import { zMasterStatus, zStatusReply } from '../bridge/status.ts';
import { encodePlainJson, int } from '../bus/codec.ts';
import { buildSubject, defineEndpoint } from '../bus/endpoints.ts';
import { LIMITS } from '../limits.ts';
import { zSecretUseReport } from '../pillars/secret-use.ts';

/** Whether a minion has its current pillar. The first state that matches applies. */
export const MINION_STATES = ['failed', 'rejected', 'unknown', 'behind', 'current'] as const;
export type MinionStateName = (typeof MINION_STATES)[number];

/**
 * Why a request failed. `data`: a value can't be resolved, decrypted or sent. `refusal`: it was denied or invalid.
 * `passing`: an outage, or data that has changed since, so the next request may well succeed.
 */
export const MINION_FAILURE_KINDS = ['data', 'refusal', 'passing'] as const;
export type MinionFailureKind = (typeof MINION_FAILURE_KINDS)[number];

/** Callers must not be able to fill the store. */
const zText = z.string().max(512);
const minionFields = { master: z.string(), id: z.string() };
const requestFields = {
  ...minionFields,
  at_ms: int(),
  pillarenv: zText.optional(),
  /** The master has no accepted key for this ID, as when a runner asks about a retired minion. */
  is_keyless: z.boolean().optional(),
};

/** How a minion's request ended. `generation` is set if the pillar came from one. */
const zMinionRequestOutcome = z.union([
  z.object({ ...requestFields, clock: int(), generation: zText.optional() }),
  z.object({ ...requestFields, fault: z.enum(MINION_FAILURE_KINDS), code: zText, reason: zText }),
]);
export type MinionRequestOutcome = z.infer<typeof zMinionRequestOutcome>;

/** Reports the newest outcome of some minions, and when masters last got a pillar. Idempotent. */
export const estateRecordRequestOutcomes = defineEndpoint({
  subject: buildSubject('estate', 'note-outcomes'),
  server: 'pillar-api',
  callers: ['pillar-merger'],
  wire: { writeRequest: encodePlainJson },
  request: z.object({
    outcomes: z.array(zMinionRequestOutcome).max(LIMITS.pageRows),
    served: z.array(z.object({ master: z.string(), at_ms: int() })),
    /** Sent by themselves. */
    uses: z.array(zSecretUseReport).max(LIMITS.pageRows).optional(),
    /** Comes with `uses`: how many such messages the store is known to have had. */
    seen_use_count: int().optional(),
    /** Also sent by itself. Reports of use that are older than this may have been lost. */
    uses_lost_ms_ago: int().optional(),
    /** A master's own report, which is sent by itself. Without one, the response is empty. */
    status: zMasterStatus.optional(),
  }),
  response: zStatusReply,
});

/** A generation's result for one minion. */
const zMinionGenerationVerdict = z.object({
  ...minionFields,
  /** The `digestPolicyContent` of its compiled pillar, and the clock that it was compiled at. Absent if it did not compile. */
  compiled: z.object({ digest: zText, clock: int() }).optional(),
  /** If its master serves generations: the one that it is now served from. */
  accepted: zText.optional(),
  is_rejected: z.boolean(),
});
export type MinionGenerationVerdict = z.infer<typeof zMinionGenerationVerdict>;

/** Reports some of a generation's minions, before the generation ends. Idempotent. */
export const estateRecordGenerationVerdicts = defineEndpoint({
  subject: buildSubject('estate', 'note-verdicts'),
  server: 'pillar-api',
  callers: ['hook-runner'],
  request: z.object({
    generation: zText,
    verdicts: z.array(zMinionGenerationVerdict).max(LIMITS.pageRows),
    /**
     * Sent with the last part. `follows` is the previous generation, whose report this one builds on. It is absent if
     * there was none, or if this generation compiled every minion.
     */
    end: z.object({ follows: z.string().optional() }).optional(),
    /**
     * Whether a node-ready hook is installed, or null if this runner has none but has not seen one being removed. This
     * is sent by itself, with an empty `generation`.
     */
    has_veto_hook: z.boolean().nullable().optional(),
  }),
  /** Answers `has_veto_hook` with the stored value, before and after the report. */
  response: z.strictObject({ had_veto_hook: z.boolean().optional(), has_veto_hook: z.boolean().optional() }),
});
