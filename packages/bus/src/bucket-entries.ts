import { ColonnadeError } from '@colonnade/contracts';
import { type JetStreamPublishOptions, jetstream, jetstreamManager } from '@nats-io/jetstream';
import type { NatsConnection } from '@nats-io/transport-node';
import { toMaxPayloadError } from './max-payload.ts';
import { appendBatch } from './publish-batch.ts';
import { publishWithRetry } from './publish-with-retry.ts';
import { getStreamSubjects } from './streams.ts';
import { fromNatsError } from './wire-error.ts';

/** One entry of a key-value bucket: the newest message of its subject. */
export type BucketEntry = { subject: string; seq: number; payload: Uint8Array };

export type PutOptions = {
  /** Write only if the subject has no entry yet. */
  ifAbsent?: boolean;
  /** The entry expires after this many seconds. */
  ttlS?: number;
};

export type NewEntry = { subject: string; payload: Uint8Array; ttlS?: number | undefined };

/** The number of messages to fetch per request. */
const FETCH_BATCH_SIZE = 1000;
/** The server's status when no messages follow the sequence number. A missing stream does not respond at all. */
const NO_MORE_MESSAGES = 404;
const WRONG_LAST_SEQUENCE = 10071;
const PUT_TIMEOUT_MS = 5000;

/**
 * Reads a bucket's entries after a sequence number, in order. Uses direct get, because a user that may create a
 * consumer can have messages delivered to any subject.
 * @throws ColonnadeError `unavailable`, `bus_unavailable`
 */
export async function readEntries(
  connection: NatsConnection,
  stream: string,
  afterSeq: number,
): Promise<BucketEntry[]> {
  const entries: BucketEntry[] = [];
  // Readers may not ask whose stream this is, so they take only the entries under Colonnade's subjects.
  const prefixes = getStreamSubjects(stream).map((pattern) => pattern.replace(/[*>].*/u, ''));
  try {
    const { direct } = await jetstreamManager(connection, { checkAPI: false });
    for (let seq = afterSeq + 1; ;) {
      const batch = await direct.getBatch(stream, { seq, batch: FETCH_BATCH_SIZE, next_by_subj: '>' });
      let count = 0;
      for await (const { subject, seq: entrySeq, data: payload } of batch) {
        if (prefixes.some((prefix) => subject.startsWith(prefix)))
          entries.push({ subject, seq: entrySeq, payload });
        seq = entrySeq + 1;
        count += 1;
      }
      if (count < FETCH_BATCH_SIZE) return entries;
    }
  } catch (error) {
    if ((error as { code?: unknown }).code === NO_MORE_MESSAGES) return entries;
    throw fromNatsError(error, stream);
  }
}

/**
 * Writes an entry and waits up to five seconds for it to be stored.
 * @returns false if `ifAbsent` is set and the entry already exists
 * @throws ColonnadeError `bus_unavailable`
 */
export async function putEntry(
  connection: NatsConnection,
  subject: string,
  payload: Uint8Array,
  { ifAbsent = false, ttlS }: PutOptions = {},
): Promise<boolean> {
  try {
    const options = {
      ...(ifAbsent ? { expect: { lastSubjectSequence: 0 } } : {}),
      ...(ttlS === undefined ? {} : { ttl: `${ttlS}s` }),
    };
    const stream = jetstream(connection);
    await publishWithRetry(
      (timeout) => stream.publish(subject, payload, { ...options, timeout }),
      PUT_TIMEOUT_MS,
      { hasId: false },
    );
    return true;
  } catch (error) {
    if (ifAbsent && (error as { code?: unknown }).code === WRONG_LAST_SEQUENCE) return false;
    const busError = fromNatsError(error, subject);
    throw (
      toMaxPayloadError(connection, error, `a message to ${subject}`, 'bus_unavailable') ??
      new ColonnadeError('bus_unavailable', `${subject}: not stored by the bucket`, {
        cause: busError.cause ?? busError,
      })
    );
  }
}

/**
 * Writes an idempotent message and waits up to five seconds for a majority of servers to store it.
 * @param lastSeq write only if this is the subject's newest message; 0 requires an empty subject
 * @returns the sequence number, or undefined if another message came first (possibly an earlier attempt at this one)
 * @throws ColonnadeError `bus_unavailable` if the message may not have been stored
 */
export async function appendEntry(
  connection: NatsConnection,
  subject: string,
  payload: Uint8Array,
  lastSeq?: number,
): Promise<number | undefined> {
  const options = lastSeq === undefined ? {} : { expect: { lastSubjectSequence: lastSeq } };
  return await append(connection, { subject, payload }, options);
}

/**
 * Like `appendEntry`, but writes only if `fence.seq` is the newest message of another subject. Needs nats-server 2.11.
 */
export function appendFenced(
  connection: NatsConnection,
  { ttlS, ...entry }: NewEntry,
  fence: { subject: string; seq: number },
): Promise<number | undefined> {
  return append(connection, entry, {
    expect: { lastSubjectSequence: fence.seq, lastSubjectSequenceSubject: fence.subject },
    ...(ttlS === undefined ? {} : { ttl: `${ttlS}s` }),
  });
}

/**
 * Stores the entries atomically, provided that `lastSeq` is the newest message on the last entry's subject.
 * @returns the last entry's sequence number, or undefined if the caller must write them one by one, which reports any
 * error
 * @throws ColonnadeError `unavailable`, `bus_unavailable` if the entries may not have been stored
 */
export async function appendEntries(
  connection: NatsConnection,
  entries: readonly NewEntry[],
  lastSeq: number,
): Promise<number | undefined> {
  const messages = entries.map(({ subject, payload, ttlS }, index) => {
    const expected = index === entries.length - 1 && {
      'Nats-Expected-Last-Subject-Sequence': String(lastSeq),
    };
    return {
      subject,
      payload,
      headers: { ...expected, ...(ttlS !== undefined && { 'Nats-TTL': `${ttlS}s` }) },
    };
  });
  try {
    return (await appendBatch(connection, messages, PUT_TIMEOUT_MS))?.seq;
  } catch (error) {
    throw (
      toMaxPayloadError(connection, error, 'a message in a batch', 'bus_unavailable') ??
      fromNatsError(error, entries.at(-1)?.subject ?? 'a batch')
    );
  }
}

async function append(
  connection: NatsConnection,
  { subject, payload }: NewEntry,
  options: Partial<JetStreamPublishOptions>,
): Promise<number | undefined> {
  const publish = (timeout: number) =>
    jetstream(connection).publish(subject, payload, { ...options, timeout });
  try {
    return (await publishWithRetry(publish, PUT_TIMEOUT_MS, { hasId: true })).ack.seq;
  } catch (cause) {
    if ((cause as { code?: unknown }).code === WRONG_LAST_SEQUENCE) return undefined;
    const reason = 'its stream is not provisioned, or has lost its quorum';
    throw (
      toMaxPayloadError(connection, cause, `a message to ${subject}`, 'bus_unavailable') ??
      new ColonnadeError('bus_unavailable', `${subject}: not stored; ${reason}`, { cause })
    );
  }
}
