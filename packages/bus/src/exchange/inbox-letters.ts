import { readStream, type StoredMessage } from '../read-stream.ts';
import type { InboxPlace } from './inbox.ts';

const PAGE = 100;

/** The dead letters of an inbox. Each step stores before it deletes, so a crash can repeat an event but not lose it. */
export function inboxLetters({ connection, manager, client, stream, service, subjects }: InboxPlace) {
  const read = (subject: string, afterSeq = 0, limit = PAGE) =>
    readStream(connection, stream, { from: { afterSeq }, limit, subject });
  const remove = async (seq: number) => void (await manager.streams.deleteMessage(stream, seq, false));
  const move = async ({ seq, payload }: StoredMessage, to: string) => {
    await client.publish(to, payload, { msgID: `moved:${seq}` });
    await remove(seq);
  };
  /** Every event up to here was acknowledged or out of attempts at the last look. */
  let settledSeq = 0;
  return {
    readDead: (afterSeq: number, limit: number) => read(subjects.dead, afterSeq, limit),
    replay: (letter: StoredMessage) => move(letter, subjects.event),
    discard: (letter: StoredMessage) => remove(letter.seq),
    /** Turns events whose last attempt is over into dead letters. @returns how many */
    async deadLetterExhausted(): Promise<number> {
      const exhausted = new Map<number, StoredMessage>();
      const notices = await read(subjects.exhausted);
      for (const { payload } of notices) {
        const seq: number = JSON.parse(Buffer.from(payload).toString()).stream_seq;
        const [event] = await read(subjects.event, seq - 1, 1);
        if (event?.seq === seq) exhausted.set(seq, event);
      }
      // A killed server may lose a notice. The event then stays here, although no subscriber works on it.
      const [oldest] = await read(subjects.event, 0, 1);
      if (oldest !== undefined && oldest.seq <= settledSeq) exhausted.set(oldest.seq, oldest);
      for (const event of exhausted.values()) await move(event, subjects.dead);
      for (const { seq } of notices) await remove(seq);
      const { num_ack_pending: open, delivered } = await manager.consumers.info(stream, service);
      settledSeq = open === 0 ? delivered.stream_seq : 0;
      return exhausted.size;
    },
  };
}
