import { headers, type MsgHdrs } from '@nats-io/transport-node';
import { readStream, type StoredMessage } from '../read-stream.ts';
import type { InboxEvent, InboxPlace, InboxSettings } from './inbox.ts';
import { eventHeaders } from './publish-all.ts';

const PAGE = 100;
const REASON = 'Colonnade-Reason';
const ATTEMPTS = 'Colonnade-Attempts';

/** The dead letters of an inbox. Each step stores before it deletes, so a crash can repeat an event but not lose it. */
export function inboxLetters(
  { connection, manager, client, stream, service, subjects }: InboxPlace,
  { attemptsS }: InboxSettings,
) {
  const read = (subject: string, afterSeq = 0, limit = PAGE) =>
    readStream(connection, stream, { from: { afterSeq }, limit, subject });
  const remove = async (seq: number) => void (await manager.streams.deleteMessage(stream, seq, false));
  const move = async (
    { seq, payload }: Pick<StoredMessage, 'seq' | 'payload'>,
    to: string,
    head: MsgHdrs,
  ) => {
    await client.publish(to, payload, { msgID: `moved:${seq}`, headers: head });
    await remove(seq);
  };
  /** At the last check, every event up to this one was acknowledged or out of attempts. */
  let settledSeq = 0;
  return {
    readDead: async (afterSeq: number, limit: number) =>
      (await read(subjects.dead, afterSeq, limit)).map((letter) => ({
        ...letter,
        reason: letter.headers?.get(REASON) || undefined,
        attempts: Number(letter.headers?.get(ATTEMPTS)) || undefined,
      })),
    /**
     * Turns an event into a dead letter if this was its last attempt.
     * @returns whether the event was moved
     */
    async deadLetterIfLast({ receipt, attempt, payload }: InboxEvent, reason: string): Promise<boolean> {
      if (attempt < attemptsS.length) return false;
      const seq = Number(receipt.split('.')[1]);
      await move({ seq, payload }, subjects.dead, letterHeaders(reason, attempt));
      return true;
    },
    replay: (letter: StoredMessage) => move(letter, subjects.event, eventHeaders(letter.payload)),
    discard: (letter: StoredMessage) => remove(letter.seq),
    /**
     * Turns events that have run out of attempts into dead letters.
     * @returns the number of events moved
     */
    async deadLetterExhausted(): Promise<number> {
      const exhausted = new Map<number, StoredMessage>();
      const notices = await read(subjects.exhausted);
      for (const { payload } of notices) {
        const seq: number = JSON.parse(Buffer.from(payload).toString()).stream_seq;
        const [event] = await read(subjects.event, seq - 1, 1);
        if (event?.seq === seq) exhausted.set(seq, event);
      }
      // Check the oldest event too, because a killed server may lose an advisory, leaving the event stuck in the inbox.
      const [oldest] = await read(subjects.event, 0, 1);
      if (oldest !== undefined && oldest.seq <= settledSeq) exhausted.set(oldest.seq, oldest);
      for (const event of exhausted.values())
        await move(event, subjects.dead, letterHeaders('not acknowledged', attemptsS.length));
      for (const { seq } of notices) await remove(seq);
      const { num_ack_pending: open, delivered } = await manager.consumers.info(stream, service);
      settledSeq = open === 0 ? delivered.stream_seq : 0;
      return exhausted.size;
    },
  };
}

function letterHeaders(reason: string, attempts: number): MsgHdrs {
  const head = headers();
  head.set(REASON, reason.replaceAll(/\s+/gu, ' '));
  head.set(ATTEMPTS, String(attempts));
  return head;
}
