import { randomUUID } from 'node:crypto';
import { ALL_PEERS_RECIPIENT, type PeerChannel, type PeerMessage } from '@colonnade/contracts';
import { type ClockReading, checkClockSkew } from './clocks.ts';

export type PeerTrackerOptions = {
  channel: PeerChannel;
  service: string;
  role: string;
  host: string;
  isFit(): boolean;
  /** Called when the first sibling or a new host appears. */
  onNewPeer(): void;
};

/** The processes of all services. A sibling is one that could do this process's work. */
export type PeerTracker = Disposable & {
  /** Sends a question. The answers count as they arrive. */
  poll(): void;
  /** Whether there are news or enough time has passed to ask, even though nothing is wrong. */
  isDue(): boolean;
  /** Stays true, because a process that loses NATS no longer hears its siblings. */
  hasMetSibling(): boolean;
  hasFitSibling(): boolean;
  findClockProblem(): string | undefined;
};

export const PEER_POLL_INTERVAL_MS = 30_000;
/** A host keeps its vote through one missed question. */
const READING_MAX_AGE_MS = 2.5 * PEER_POLL_INTERVAL_MS;
/** An answer proves fitness for this long after its question, however late it arrives. */
const EVIDENCE_MAX_AGE_MS = 4000;

/** Answers other processes, and collects their answers. */
export function startPeerTracker({
  channel,
  service,
  role,
  host,
  isFit,
  onNewPeer,
}: PeerTrackerOptions): PeerTracker {
  const id = randomUUID();
  const readings = new Map<string, ClockReading>();
  /** The latest question that each sibling has answered, and its answer. */
  const siblings = new Map<string, { askedAtMs: number; isFit: boolean }>();
  let hasMetSibling = false;
  let dueAtMs = 0;

  const receive = (sender: string, message: PeerMessage): void => {
    if (message.id === id) return;
    const { answer, asked_at_ms: askedAtMs } = message;
    const isSibling = sender === service && message.role === role;
    const isOtherHost = message.host !== host;
    if ((isSibling && !hasMetSibling) || (isOtherHost && !answer && !readings.has(message.host))) {
      hasMetSibling ||= isSibling;
      dueAtMs = 0;
      onNewPeer();
    }
    if (answer === undefined) {
      if (!isSibling && !isOtherHost) return;
      const ownAnswer = { clock_ms: Date.now(), is_fit: isFit() };
      channel.send(message.id, { id, host, role, asked_at_ms: askedAtMs, answer: ownAnswer });
      return;
    }
    const answeredAtMs = performance.now();
    if (askedAtMs > answeredAtMs) return;
    if (isSibling) siblings.set(message.id, { askedAtMs, isFit: answer.is_fit });
    // A host's first answer to a question has the narrowest range.
    if (isOtherHost && askedAtMs > (readings.get(message.host)?.askedAtMs ?? -1))
      readings.set(message.host, { clockMs: answer.clock_ms, askedAtMs, answeredAtMs });
  };
  const subscription = channel.listen(id, receive);
  const findClockProblem = () => checkClockSkew([...readings.values()], Date.now() - performance.now());

  return {
    poll() {
      const nowMs = Math.floor(performance.now());
      dueAtMs = nowMs + PEER_POLL_INTERVAL_MS;
      // A wrong clock doesn't become right when one of the hosts that outvoted it goes away.
      if (findClockProblem() === undefined) pruneAnswers(readings, READING_MAX_AGE_MS);
      pruneAnswers(siblings, EVIDENCE_MAX_AGE_MS);
      channel.send(ALL_PEERS_RECIPIENT, { id, host, role, asked_at_ms: nowMs });
    },
    isDue: () => performance.now() >= dueAtMs,
    hasMetSibling: () => hasMetSibling,
    hasFitSibling: () => pruneAnswers(siblings, EVIDENCE_MAX_AGE_MS).some((sibling) => sibling.isFit),
    findClockProblem,
    [Symbol.dispose]: () => subscription[Symbol.dispose](),
  };
}

/** Deletes the old answers, and returns the rest. */
function pruneAnswers<T extends { askedAtMs: number }>(answers: Map<string, T>, maxAgeMs: number): T[] {
  for (const [key, { askedAtMs }] of answers)
    if (performance.now() - askedAtMs > maxAgeMs) answers.delete(key);
  return [...answers.values()];
}
