import { headers, type MsgHdrs } from '@nats-io/transport-node';
import { readStream, type StoredMessage } from '../read-stream.ts';
import type { InboxContext, InboxEvent, InboxSettings } from './inbox.ts';
import { buildEventHeaders } from './publish-events.ts';

const PAGE_SIZE = 100;
const REASON_HEADER = 'Colonnade-Reason';
const ATTEMPTS_HEADER = 'Colonnade-Attempts';

/** The dead letters of an inbox. Each step stores before it deletes, so a crash can repeat an event but not lose it. */
export function createInboxDeadLetterQueue(
  { connection, manager, client, stream, service, subjects }: InboxContext,
  { attemptsS }: InboxSettings,
) {
  const read = (subject: string, afterSeq = 0, limit = PAGE_SIZE) =>
    readStream(connection, stream, { from: { afterSeq }, limit, subject });
  const remove = async (seq: number) => void (await manager.streams.deleteMessage(stream, seq, false));
  const move = async (
    { seq, payload }: Pick<StoredMessage, 'seq' | 'payload'>,
    subject: string,
    messageHeaders: MsgHdrs,
  ) => {
    await client.publish(subject, payload, { msgID: `moved:${seq}`, headers: messageHeaders });
    await remove(seq);
  };
  /** At the last check, every event up to this one was acknowledged or out of attempts. */
  let settledSeq = 0;
  return {
    readDeadLetters: async (afterSeq: number, limit: number) =>
      (await read(subjects.dead, afterSeq, limit)).map((letter) => ({
        ...letter,
        reason: letter.headers?.get(REASON_HEADER) || undefined,
        attempts: Number(letter.headers?.get(ATTEMPTS_HEADER)) || undefined,
      })),
    /**
     * Turns an event into a dead letter if this was its last attempt.
     * @returns whether the event was moved
     */
    async deadLetterIfLast({ receipt, attempt, payload }: InboxEvent, reason: string): Promise<boolean> {
      if (attempt < attemptsS.length) return false;
      const seq = Number(receipt.split('.')[1]);
      await move({ seq, payload }, subjects.dead, buildDeadLetterHeaders(reason, attempt));
      return true;
    },
    replay: (letter: StoredMessage) => move(letter, subjects.event, buildEventHeaders(letter.payload)),
    discard: (letter: StoredMessage) => remove(letter.seq),
    /**
     * Turns events that have run out of attempts into dead letters.
     * @returns the number of events moved
     */
    async deadLetterExhausted(): Promise<number> {
      const exhausted = new Map<number, StoredMessage>();
      const advisories = await read(subjects.exhausted);
      for (const { payload } of advisories) {
        const seq: number = JSON.parse(Buffer.from(payload).toString()).stream_seq;
        const [event] = await read(subjects.event, seq - 1, 1);
        if (event?.seq === seq) exhausted.set(seq, event);
      }
      // Check the oldest event too, because a killed server may lose an advisory, leaving the event stuck in the inbox.
      const [oldest] = await read(subjects.event, 0, 1);
      if (oldest !== undefined && oldest.seq <= settledSeq) exhausted.set(oldest.seq, oldest);
      for (const event of exhausted.values())
        await move(event, subjects.dead, buildDeadLetterHeaders('not acknowledged', attemptsS.length));
      for (const { seq } of advisories) await remove(seq);
      const { num_ack_pending: pendingAcks, delivered } = await manager.consumers.info(stream, service);
      settledSeq = pendingAcks === 0 ? delivered.stream_seq : 0;
      return exhausted.size;
    },
  };
}

function buildDeadLetterHeaders(reason: string, attempts: number): MsgHdrs {
  const messageHeaders = headers();
  messageHeaders.set(REASON_HEADER, reason.replaceAll(/\s+/gu, ' '));
  messageHeaders.set(ATTEMPTS_HEADER, String(attempts));
  return messageHeaders;
}
