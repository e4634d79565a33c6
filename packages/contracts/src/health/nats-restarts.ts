import { z } from 'zod';
import { int } from '../bus/codec.ts';

/** A server is restarted at most this often. `health` shows each restart for the same span. */
export const NATS_RESTART_BRAKE = { restarts: 3, spanMs: 3_600_000 } as const;

/** The recent automatic restarts of one nats-server. */
export const zNatsRestarts = z.object({
  server: z.enum(['nats', 'exchange']),
  /** The latest one. */
  fault: z.enum(['frozen', 'refused_writes']),
  times_ms: z.array(int()),
  /** Set while the server needs another restart, and the brake holds it back. */
  is_braked: z.boolean(),
});
export type NatsRestarts = z.infer<typeof zNatsRestarts>;
export type NatsFault = NatsRestarts['fault'];
