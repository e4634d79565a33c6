import { z } from 'zod';
import { int } from '../bus/codec.ts';
import { DAY_MS } from '../time.ts';

/** The recipes that a `!generate` marker can contain. */

const DURATION = /^([1-9][0-9]{0,5})([smhd])$/u;
const UNIT_MS = { s: 1000, m: 60_000, h: 3_600_000, d: DAY_MS } as const;

const zDuration = z.string().regex(DURATION, 'must be a number followed by s, m, h or d, such as 90d');

/** Converts a recipe's `every` or `valid` to milliseconds. */
export function parseDurationMs(duration: string): number {
  const [, count, unit] = DURATION.exec(duration) ?? [];
  return Number(count) * UNIT_MS[unit as keyof typeof UNIT_MS];
}

/** The lifetime of a certificate whose recipe has no `valid`. */
export const DEFAULT_CERTIFICATE_LIFETIME = '30d';

const COMMON_FIELDS = {
  /** Each minion gets its own value. */
  per: z.literal('minion').optional(),
  /** The minion gets `{current, previous}`. */
  previous: z.boolean().optional(),
  /** Rotates the value on this schedule. */
  every: zDuration.optional(),
};

export const zGeneratedValueRecipe = z.discriminatedUnion(
  'type',
  [
    z.strictObject({
      type: z.literal('password'),
      length: int({ min: 16, max: 128 }).optional(),
      ...COMMON_FIELDS,
    }),
    z.strictObject({ type: z.literal('ssh-key'), ...COMMON_FIELDS }),
    z.strictObject({
      type: z.literal('certificate'),
      ca: z.string().min(1).max(128),
      /** Names can contain facts, such as `${colonnade:host}`. Defaults to the minion's ID. */
      names: z.array(z.string().min(1).max(253)).min(1).max(64).optional(),
      valid: zDuration.optional(),
      ...COMMON_FIELDS,
    }),
  ],
  'must be password, ssh-key or certificate',
);
export type GeneratedValueRecipe = z.output<typeof zGeneratedValueRecipe>;

/** The parts that each recipe type generates. A password is just one private string. */
export const RECIPE_OUTPUT_FIELDS = {
  'ssh-key': { private: 'private', public: 'public' },
  certificate: { key: 'private', cert: 'public', ca: 'public' },
} as const;
