import { z } from 'zod';
import { int } from '../bus/codec.ts';
import { buildSubject } from '../bus/endpoints.ts';

/** The recipient of a question. Each answer goes to the ID of the process that asked. */
export const ALL_PEERS_RECIPIENT = 'all';

/** Each service may publish only under its own name, so none can vouch for a process of another. */
export function peerSubject(service: string, recipient: string): string {
  return buildSubject('fitness', `${service}.${recipient}`);
}

/** A question or an answer about clocks and fitness. Unknown fields are ignored, so that later releases can add some. */
export const zPeerMessage = z.object({
  id: z.uuid(),
  /** Processes that share a clock have the same value. */
  host: z.string().max(256),
  /** Processes of one service can replace each other only if their roles are equal. */
  role: z.string().max(64),
  /** The time of the question on the asker's monotonic clock. An answer repeats it. */
  asked_at_ms: int(),
  /** Absent in a question. */
  answer: z.object({ clock_ms: int(), is_fit: z.boolean() }).optional(),
});
export type PeerMessage = z.infer<typeof zPeerMessage>;

/** Carries messages between the processes of all services. A message may be lost or late. */
export type PeerChannel = {
  /** Never throws. */
  send(recipient: string, message: PeerMessage): void;
  /** Receives the questions, and the answers that are addressed to `id`. */
  listen(id: string, receive: (service: string, message: PeerMessage) => void): Disposable;
};
