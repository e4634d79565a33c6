import { z } from 'zod';
import { int } from './codec.ts';

/** Every process of every service answers here, as it answers `$SRV.PING`. */
export const VITALS_SUBJECT = '$SRV.VITALS';

const zAmount = int({ min: 0 });

/** What only a process itself can see. Unknown fields are ignored, so that later versions can add some. */
export const zVitals = z.object({
  service: z.string(),
  host: z.string(),
  /** The file systems that it writes to. */
  disks: z.array(z.object({ folder: z.string(), free_bytes: zAmount, total_bytes: zAmount })),
  /** Those in its files, and those that its servers show. */
  certificates: z.array(z.object({ name: z.string(), is_ca: z.boolean(), ends_at_ms: int() })),
  /** The tokens with which Salt masters came lately. */
  master_tokens: z.array(z.object({ master: z.string(), id: z.string(), ends_at_ms: int() })),
  /** Only pillar-merger sends this: when it started, and when each master last got a pillar. */
  served: z
    .object({ since_ms: int(), last: z.array(z.object({ master: z.string(), at_ms: int() })) })
    .optional(),
  /** The streams that left its last message unanswered, and when it sent that message. */
  unanswered: z.array(z.object({ stream: z.string(), sent_at_ms: int() })),
  /** Only hook-runner sends this. It counts the events whose hooks failed: those it still retries, and those it gave up. */
  failed_events: z.object({ waiting: zAmount, given_up: zAmount }).optional(),
  /**
   * Only hook-runner sends this, since 0.4.0; an earlier one answers only while it leads. `can_lead` is false for a standby
   * that could not take over now. `hooks_digest` covers the names and contents of its enabled hooks.
   */
  hook_runner: z
    .object({ role: z.enum(['leader', 'standby']), can_lead: z.boolean(), hooks_digest: z.string() })
    .optional(),
  /** Only a merger sends this. It says why the merger cannot answer on Salt.Box's channel. */
  salt_box_fault: z.string().optional(),
  /** Only a merger sends this, since 0.4.0: the merges that failed because of their data. */
  failed_merges: z
    .array(z.object({ master: z.string(), minion: z.string(), pillarenv: z.string(), cause: z.string() }))
    .optional(),
});
export type Vitals = z.infer<typeof zVitals>;

/** The part of the vitals that a service hands to the bus. */
export type OwnVitals = Partial<
  Pick<
    Vitals,
    | 'disks'
    | 'certificates'
    | 'master_tokens'
    | 'served'
    | 'failed_events'
    | 'hook_runner'
    | 'salt_box_fault'
    | 'failed_merges'
  >
>;
