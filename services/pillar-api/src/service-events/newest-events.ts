import type { Bus, StoredMessage } from '@colonnade/bus';
import { LIMITS, readStoredEvent, SERVICE_EVENTS_STREAM, serviceEventSubject } from '@colonnade/contracts';

type StreamReader = Pick<Bus, 'readStream' | 'readStreamBounds'>;

const EVENTS_PER_PAGE = 10;
/** A search returns what it has after this long, and the caller may continue it. */
const SEARCH_BUDGET_MS = 500;

/**
 * Finds a page of a service's events, going back from `fromSeq`.
 * @throws ColonnadeError `unavailable`, `bus_unavailable`
 */
export async function findNewestEvents(
  bus: StreamReader,
  service: string,
  search = '',
  fromSeq = Number.POSITIVE_INFINITY,
  sinceMs = 0,
): Promise<{ messages: StoredMessage[]; nextSeq?: number }> {
  const messages: StoredMessage[] = [];
  const batchSize = search ? LIMITS.pageRows : 2 * EVENTS_PER_PAGE;
  let deadlineMs: number | undefined;
  for await (const message of readBackward(bus, serviceEventSubject(service, '>'), fromSeq, batchSize)) {
    if (message.storedAtMs < sinceMs) break;
    const isLate = search !== '' && deadlineMs !== undefined && performance.now() > deadlineMs;
    if (isLate || messages.length === EVENTS_PER_PAGE) return { messages, nextSeq: message.seq };
    deadlineMs ??= performance.now() + SEARCH_BUDGET_MS;
    if (search === '' || matchesSearch(message, search.toLowerCase())) messages.push(message);
  }
  return { messages };
}

/** The data is not searched, because it may hold a secret that the caller is not shown. */
function matchesSearch({ payload }: StoredMessage, search: string): boolean {
  const { id, type, subject } = readStoredEvent(payload) ?? {};
  return [id, type, subject].some((text) => typeof text === 'string' && text.toLowerCase().includes(search));
}

/**
 * NATS reads only forward, so this steps back through ranges of the stream. A range doubles when it has few events,
 * which skips those of busier services quickly, and halves when they don't fit in one read.
 */
async function* readBackward(
  bus: StreamReader,
  subject: string,
  fromSeq: number,
  batchSize: number,
): AsyncGenerator<StoredMessage> {
  const { firstSeq, lastSeq } = await bus.readStreamBounds(SERVICE_EVENTS_STREAM);
  let endSeq = Math.min(fromSeq, lastSeq);
  const read = async (afterSeq: number, limit: number) => {
    const page = await bus.readStream(SERVICE_EVENTS_STREAM, { from: { afterSeq }, limit, subject });
    return page.filter(({ seq }) => seq <= endSeq);
  };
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
