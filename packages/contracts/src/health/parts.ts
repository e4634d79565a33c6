import { z } from 'zod';
import { int } from '../bus/codec.ts';

const PART_NAMES = [
  'pillar-api',
  'pillar-merger',
  'crypto-kms',
  'hook-runner',
  'audit-sink',
  'tls-rotator',
  'nats',
  'redis',
  'store',
  'exchange',
  'masters',
  'audit-log',
  'audit-webhook',
] as const;
export type PartName = (typeof PART_NAMES)[number];

/** One of the six services, or something that they work with. */
export const zHealthPart = z.strictObject({
  name: z.enum(PART_NAMES),
  /**
   * `working` requires evidence, and a part without any is `unknown`. `warning` and `failing` follow the urgency of its
   * problems. A part is `down` if it should respond but doesn't, and `absent` if it has not been set up.
   */
  state: z.enum(['working', 'warning', 'failing', 'down', 'absent', 'unknown']),
  /** Explains a state that no problem accounts for. */
  note: z.string().optional(),
  /** The titles of the report's problems that concern this part. */
  problems: z.array(z.string()),
  /**
   * The requests, events, messages, changes or records that the part has handled. A service's count of requests starts
   * again when one of its processes does. Absent if it is unknown.
   */
  count: int({ min: 0 }).optional(),
});
export type HealthPart = z.infer<typeof zHealthPart>;
