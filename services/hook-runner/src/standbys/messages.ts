// The messages between a leader, whose address is its term, and the standbys that run hooks for it. Unknown fields are
// ignored, so that later versions can add some.
import type { Bus } from '@colonnade/bus';
import { z } from 'zod';
import type { Telemetry } from '../telemetry.ts';

/** Identifies one attempt to run one hook. */
const job = z.string();
const zAddress = z.uuid();

const zHookOutcome = z.object({
  status: z.enum(['ok', 'warning', 'error', 'killed', 'unknown']),
  reason: z.string(),
  code: z.number().optional(),
  signal: z.string().optional(),
  durationMs: z.number(),
  slow: z.boolean(),
  stdout: z.string(),
  stderr: z.string(),
  droppedBytes: z.number(),
});

const zRunnerMessage = z.discriminatedUnion('kind', [
  // The leader sends these. It never repeats `start`, and sends `ask` until it has the result.
  z.object({ kind: z.literal('reserve'), job, run: z.string(), hook: z.string(), digest: z.string() }),
  z.object({ kind: z.literal('start'), job, variables: z.record(z.string(), z.string()) }),
  z.object({ kind: z.enum(['ask', 'stop', 'release']), job }),
  // A standby sends these. `declined` promises that the hook has not started and never will.
  z.object({ kind: z.literal('offer'), host: z.string(), slots: z.int().min(0) }),
  z.object({ kind: z.enum(['reserved', 'declined', 'running']), job }),
  z.object({ kind: z.literal('ended'), job, end: zHookOutcome }),
]);
const zEnvelope = z.object({ from: zAddress, message: zRunnerMessage });

export type RunnerMessage = z.infer<typeof zRunnerMessage>;
export type Mailbox = Disposable & { send(to: string, message: RunnerMessage): void };

export function openMailbox(
  { bus, telemetry }: { bus: Pick<Bus, 'openRunnerChannel'>; telemetry: Pick<Telemetry, 'sharingFailed'> },
  address: string,
  receive: (from: string, message: RunnerMessage) => void,
): Mailbox {
  const channel = bus.openRunnerChannel(address, (text) => {
    try {
      const { from, message } = zEnvelope.parse(JSON.parse(text));
      receive(from, message);
    } catch (error) {
      telemetry.sharingFailed(error);
    }
  });
  return {
    ...channel,
    send(to, message) {
      try {
        channel.send(to, JSON.stringify({ from: address, message }));
      } catch (error) {
        // Both sides cope with a lost message, such as one that is too large for the server.
        telemetry.sharingFailed(error);
      }
    },
  };
}
