import { clipText, LIMITS } from '@colonnade/contracts';
import { headers, type MsgHdrs } from '@nats-io/transport-node';
import { readStream, type StoredMessage } from '../read-stream.ts';
import {
  buildReceipt,
  type InboxContext,
  type InboxEvent,
  type InboxReader,
  type InboxSettings,
  parseReceiptSeq,
} from './inbox.ts';
import { buildEventHeaders } from './publish-events.ts';

const PAGE_SIZE = 100;
const REASON_HEADER = 'Colonnade-Reason';
const DETAIL_HEADER = 'Colonnade-Detail';
const ATTEMPTS_HEADER = 'Colonnade-Attempts';

/** Events that were delivered but not acknowledged are `retrying`, even while their first attempt lasts. */
export type FailedEventKind = 'dead' | 'retrying';

/** `detail` is in the subscriber's words, so it may quote the event's data. */
type Rejection = { reason: string; detail?: string | undefined };

/** The dead letters of an inbox. Each step stores before it deletes, so a crash can repeat an event but not lose it. */
export function createInboxDeadLetterQueue(
  { connection, manager, client, stream, service, subjects }: InboxContext,
  { attemptsS }: InboxSettings,
  reader: InboxReader,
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
  const reject = async (receipt: string, rejection: Rejection): Promise<boolean> => {
    const payload = await reader.readDelivered(receipt);
    if (payload === undefined) return false;
    const { duplicate } = await client.publish(subjects.dead, payload, {
      msgID: `moved:${parseReceiptSeq(receipt)}`,
      headers: buildDeadLetterHeaders(rejection, Number.parseInt(receipt, 10)),
    });
    await reader.acknowledge([receipt]);
    return !duplicate;
  };
  /** At the last check, every event up to this one was acknowledged or out of attempts. */
  let settledSeq = 0;
  return {
    readDeadLetters: async (afterSeq: number, limit: number) =>
      (await read(subjects.dead, afterSeq, limit)).map((letter) => ({
        ...letter,
        reason: letter.headers?.get(REASON_HEADER) || undefined,
        detail: letter.headers?.get(DETAIL_HEADER) || undefined,
        attempts: Number(letter.headers?.get(ATTEMPTS_HEADER)) || undefined,
      })),
    /**
     * Turns an event into a dead letter if this was its last attempt.
     * @returns whether the event was moved
     */
    deadLetterIfLast: async ({ receipt, attempt }: InboxEvent, reason: string): Promise<boolean> =>
      attempt >= attemptsS.length && (await reject(receipt, { reason })),
    /**
     * Turns an event into a dead letter at once.
     * @returns false if the event was no longer waiting
     */
    reject,
    /** Returns a reader of the dead letters or the retrying events. It leaves out those that fail from now on. */
    async openFailed(kind: FailedEventKind) {
      const lastSeq =
        kind === 'dead'
          ? (await manager.streams.info(stream)).state.last_seq
          : (await manager.consumers.info(stream, service)).delivered.stream_seq;
      const subject = kind === 'dead' ? subjects.dead : subjects.event;
      return {
        lastSeq,
        read: async (afterSeq: number, limit: number) =>
          (await read(subject, afterSeq, limit)).filter(({ seq }) => seq <= lastSeq),
      };
    },
    discardRetrying: ({ seq }: StoredMessage) => reader.acknowledge([buildReceipt(seq)]),
    replay: (letter: StoredMessage) => move(letter, subjects.event, buildEventHeaders(letter.payload)),
    discard: (letter: StoredMessage) => remove(letter.seq),
    /**
     * Turns events that have run out of attempts into dead letters.
     * @returns the number of events moved
     */
    async deadLetterExhausted(): Promise<number> {
      const exhausted = new Map<number, StoredMessage>();
      const advisories = await read(subjects.exhausted);
      await Promise.all(
        advisories.map(async ({ payload }) => {
          const seq: number = JSON.parse(Buffer.from(payload).toString()).stream_seq;
          const [event] = await read(subjects.event, seq - 1, 1);
          if (event?.seq === seq) exhausted.set(seq, event);
        }),
      );
      // Check the oldest event too, because a killed server may lose an advisory, leaving the event stuck in the inbox.
      const [oldest] = await read(subjects.event, 0, 1);
      if (oldest !== undefined && oldest.seq <= settledSeq) exhausted.set(oldest.seq, oldest);
      const buildHeaders = () => buildDeadLetterHeaders({ reason: 'not acknowledged' }, attemptsS.length);
      for (const event of exhausted.values()) await move(event, subjects.dead, buildHeaders());
      await Promise.all(advisories.map(({ seq }) => remove(seq)));
      const { num_ack_pending: pendingAcks, delivered } = await manager.consumers.info(stream, service);
      settledSeq = pendingAcks === 0 ? delivered.stream_seq : 0;
      return exhausted.size;
    },
  };
}

function buildDeadLetterHeaders({ reason, detail }: Rejection, attempts: number): MsgHdrs {
  const messageHeaders = headers();
  const toLine = (text: string) =>
    clipText(text.replaceAll(/[\s\p{Cc}]+/gu, ' ').trim(), LIMITS.rejectionChars);
  messageHeaders.set(REASON_HEADER, toLine(reason));
  if (detail) messageHeaders.set(DETAIL_HEADER, toLine(detail));
  messageHeaders.set(ATTEMPTS_HEADER, String(attempts));
  return messageHeaders;
}
