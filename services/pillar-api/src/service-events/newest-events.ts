import type { Bus, StoredMessage } from '@colonnade/bus';
import { LIMITS, readStoredEvent, SERVICE_EVENTS_STREAM, serviceEventSubject } from '@colonnade/contracts';

type StreamReader = Pick<Bus, 'readStream' | 'readStreamBounds'>;

const EVENTS_PER_PAGE = 10;
/** A search returns what it has after this long, and the caller may continue it. */
const SEARCH_BUDGET_MS = 500;

type MessageSource<M> = {
  firstSeq: number;
  lastSeq: number;
  read(afterSeq: number, limit: number): Promise<M[]>;
};
type PageRequest = {
  search?: string | undefined;
  fromSeq?: number | undefined;
  sinceMs?: number;
  limit: number;
};

/**
 * Finds a page of a service's events, going back from `fromSeq`.
 * @throws ColonnadeError `unavailable`, `bus_unavailable`
 */
export async function findNewestEvents(
  bus: StreamReader,
  service: string,
  search?: string,
  fromSeq?: number,
  sinceMs = 0,
) {
  const subject = serviceEventSubject(service, '>');
  const read = (afterSeq: number, limit: number) =>
    bus.readStream(SERVICE_EVENTS_STREAM, { from: { afterSeq }, limit, subject });
  const source = { ...(await bus.readStreamBounds(SERVICE_EVENTS_STREAM)), read };
  return await findNewestMessages(source, { search, fromSeq, sinceMs, limit: EVENTS_PER_PAGE });
}

/** Finds a page of the events in any stream, newest first. `nextSeq` is the `fromSeq` of the next page. */
export async function findNewestMessages<M extends StoredMessage>(
  source: MessageSource<M>,
  { search = '', fromSeq = Number.POSITIVE_INFINITY, sinceMs = 0, limit }: PageRequest,
): Promise<{ messages: M[]; nextSeq?: number }> {
  const messages: M[] = [];
  const batchSize = search ? LIMITS.pageRows : Math.min(LIMITS.pageRows, 2 * limit);
  let deadlineMs: number | undefined;
  for await (const message of readBackward(source, fromSeq, batchSize)) {
    if (message.storedAtMs < sinceMs) break;
    const isLate = search !== '' && deadlineMs !== undefined && performance.now() > deadlineMs;
    if (isLate || messages.length === limit) return { messages, nextSeq: message.seq };
    deadlineMs ??= performance.now() + SEARCH_BUDGET_MS;
    if (matchesSearch(message, search)) messages.push(message);
  }
  return { messages };
}

/** The data is not searched, because it may hold a secret that the caller is not shown. */
function matchesSearch({ payload }: StoredMessage, search: string): boolean {
  if (search === '') return true;
  const { id, type, subject } = readStoredEvent(payload) ?? {};
  return [id, type, subject].some(
    (text) => typeof text === 'string' && text.toLowerCase().includes(search.toLowerCase()),
  );
}

/**
 * NATS reads only forward, so this steps back through ranges of the stream. A range doubles when it has few events,
 * which skips those of busier services quickly, and halves when they don't fit in one read.
 */
async function* readBackward<M extends StoredMessage>(
  source: MessageSource<M>,
  fromSeq: number,
  batchSize: number,
): AsyncGenerator<M> {
  const { firstSeq, lastSeq } = source;
  let endSeq = Math.min(fromSeq, lastSeq);
  const read = async (afterSeq: number, limit: number) =>
    (await source.read(afterSeq, limit)).filter(({ seq }) => seq <= endSeq);
  for (let span = batchSize; endSeq >= Math.max(1, firstSeq);) {
    const afterSeq = Math.max(0, endSeq - span);
    const page = await read(afterSeq, Math.min(span, batchSize));
    const lastReadSeq = page.at(-1)?.seq ?? endSeq;
    if (lastReadSeq < endSeq && (await read(lastReadSeq, 1)).length > 0) {
      span = Math.ceil((endSeq - afterSeq) / 2);
      continue;
    }
    yield* page.reverse();
    endSeq = afterSeq;
    if (2 * page.length <= batchSize) span *= 2;
  }
}
