// A stream's tail is what was written to it during its snapshot. It has the successor of every message that the snapshot
// missed because it was replaced or moved. See docs/decisions/backups.md.
import { statSync } from 'node:fs';
import { open } from 'node:fs/promises';
import path from 'node:path';
import { ColonnadeError } from '@colonnade/contracts';
import { jetstreamManager } from '@nats-io/jetstream';
import { headers, type Msg, type MsgHdrs, type NatsConnection } from '@nats-io/transport-node';

/** One line of NAME.tail. `data` is in base64. */
type TailEntry = { subject: string; headers: [string, string[]][]; data: string; expires_at_ms?: number };

const PAGE_LIMITS = { batch: 10_000, max_bytes: 4 * 1024 ** 2 };
const PAGE_TIMEOUT_MS = 60_000;
/** Only a link that is slower than the writers needs this long. */
const CATCH_UP_TIMEOUT_MS = 5 * 60_000;
const END_OF_PAGE = 204;
const NO_MESSAGE = 404;
const TTL_HEADER = 'Nats-TTL';

export const getTailFile = (dir: string, stream: string): string => path.join(dir, `${stream}.tail`);

/**
 * Reads from `afterSeq` until it catches up. Together with the snapshot, that gives every message that the stream has at
 * that moment.
 * @returns false if it could not catch up
 * @throws ColonnadeError `unavailable`; the NATS client's errors, such as a missing permission
 */
export async function saveTail(
  nats: NatsConnection,
  stream: string,
  afterSeq: number,
  dir: string,
): Promise<boolean> {
  const { streams } = await jetstreamManager(nats, { checkAPI: false, timeout: PAGE_TIMEOUT_MS });
  await using file = await open(getTailFile(dir, stream), 'w', 0o600);
  const deadlineMs = performance.now() + CATCH_UP_TIMEOUT_MS;
  let seq = afterSeq;
  while (performance.now() < deadlineMs) {
    const { state } = await streams.info(stream);
    const { messages, isLast } = await readPage(nats, stream, seq);
    // An advisory names an event by its sequence number, which changes in a replay.
    const entries = messages.map(toEntry).filter(({ subject }) => !subject.startsWith('$JS.'));
    await file.appendFile(entries.map((entry) => `${JSON.stringify(entry)}\n`).join(''));
    seq = Number(messages.at(-1)?.headers?.last('Nats-Sequence') ?? seq);
    if (!isLast) continue;
    if (seq >= state.last_seq) return true;
    // Either the last messages are gone, or the page came from a replica that lags. Only the leader can tell.
    const query = { seq: seq + 1, next_by_subj: '>' };
    if ((await streams.getMessage(stream, query)) === null) return true;
  }
  return false;
}

async function readPage(nats: NatsConnection, stream: string, afterSeq: number) {
  const request = JSON.stringify({ ...PAGE_LIMITS, seq: afterSeq + 1, next_by_subj: '>' });
  const options = { strategy: 'timer', maxWait: PAGE_TIMEOUT_MS } as const;
  const messages: Msg[] = [];
  for await (const reply of await nats.requestMany(`$JS.API.DIRECT.GET.${stream}`, request, options)) {
    const code = reply.headers?.code;
    if (code === END_OF_PAGE || code === NO_MESSAGE)
      return { messages, isLast: code === NO_MESSAGE || reply.headers?.get('Nats-Num-Pending') === '0' };
    if (code !== 0) break;
    messages.push(reply);
  }
  throw new ColonnadeError('unavailable', `NATS did not send the newest messages of ${stream}: try again`);
}

function toEntry({ headers: stored = headers(), data }: Msg): TailEntry {
  const ttlS = Number.parseInt(stored.get(TTL_HEADER), 10);
  return {
    subject: stored.last('Nats-Subject'),
    // The conditions and IDs of the original writes could make NATS reject the replay.
    headers: [...stored].filter(([name]) => name === 'Nats-Rollup' || !name.startsWith('Nats-')),
    data: Buffer.from(data).toString('base64'),
    ...(ttlS > 0 && { expires_at_ms: Date.parse(stored.last('Nats-Time-Stamp')) + ttlS * 1000 }),
  };
}

/** At least the space that the tail's payloads take in the stream, and 0 if there is no tail. */
export const measureTail = (dir: string, stream: string): number =>
  statSync(getTailFile(dir, stream), { throwIfNoEntry: false })?.size ?? 0;

/** Yields the messages to publish, in order, after the snapshot is restored. */
export async function* readTail(
  dir: string,
  stream: string,
): AsyncGenerator<{ subject: string; data: Uint8Array; headers: MsgHdrs }> {
  if (measureTail(dir, stream) === 0) return;
  await using file = await open(getTailFile(dir, stream));
  for await (const line of file.readLines()) {
    const entry: TailEntry = JSON.parse(line);
    const messageHeaders = headers();
    for (const [name, values] of entry.headers)
      for (const value of values) messageHeaders.append(name, value);
    // Even an expired message has to replace its predecessor.
    if (entry.expires_at_ms !== undefined)
      messageHeaders.set(TTL_HEADER, `${Math.max(1, Math.ceil((entry.expires_at_ms - Date.now()) / 1000))}s`);
    yield { subject: entry.subject, data: Buffer.from(entry.data, 'base64'), headers: messageHeaders };
  }
}
