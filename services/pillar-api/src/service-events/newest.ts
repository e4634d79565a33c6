import type { Bus, StoredMessage } from '@colonnade/bus';
import { LIMITS, readStoredEvent, SERVICE_EVENTS_STREAM, serviceEventSubject } from '@colonnade/contracts';

type Reader = Pick<Bus, 'readStream' | 'readStreamEnds'>;

const PAGE_EVENTS = 10;
/** A search returns what it has after this long, and the caller may continue it. */
const SEARCH_MS = 500;

/**
 * Finds a page of a service's events, going back from `fromSeq`.
 * @throws ColonnadeError `unavailable`, `bus_unavailable`
 */
export async function findNewestEvents(
  bus: Reader,
  service: string,
  search = '',
  fromSeq = Number.POSITIVE_INFINITY,
): Promise<{ found: StoredMessage[]; nextSeq?: number }> {
  const found: StoredMessage[] = [];
  const batch = search ? LIMITS.pageRows : 2 * PAGE_EVENTS;
  let endMs: number | undefined;
  for await (const message of readBackward(bus, serviceEventSubject(service, '>'), fromSeq, batch)) {
    const isLate = search !== '' && endMs !== undefined && performance.now() > endMs;
    if (isLate || found.length === PAGE_EVENTS) return { found, nextSeq: message.seq };
    endMs ??= performance.now() + SEARCH_MS;
    if (search === '' || mentions(message, search.toLowerCase())) found.push(message);
  }
  return { found };
}

/** The data is not searched, because it may hold a secret that the caller is not shown. */
function mentions({ payload }: StoredMessage, search: string): boolean {
  const { id, type, subject } = readStoredEvent(payload) ?? {};
  return [id, type, subject].some((text) => typeof text === 'string' && text.toLowerCase().includes(search));
}

/**
 * NATS reads only forward, so this steps back through ranges of the stream. A range doubles when it has few events,
 * which skips those of busier services quickly, and halves when they don't fit in one read.
 */
async function* readBackward(
  bus: Reader,
  subject: string,
  fromSeq: number,
  batch: number,
): AsyncGenerator<StoredMessage> {
  const { firstSeq, lastSeq } = await bus.readStreamEnds(SERVICE_EVENTS_STREAM);
  let endSeq = Math.min(fromSeq, lastSeq);
  const read = async (afterSeq: number, limit: number) => {
    const page = await bus.readStream(SERVICE_EVENTS_STREAM, { from: { afterSeq }, limit, subject });
    return page.filter(({ seq }) => seq <= endSeq);
  };
  for (let span = batch; endSeq >= Math.max(1, firstSeq); ) {
    const afterSeq = Math.max(0, endSeq - span);
    const page = await read(afterSeq, Math.min(span, batch));
    const reached = page.at(-1)?.seq ?? endSeq;
    if (reached < endSeq && (await read(reached, 1)).length > 0) {
      span = Math.ceil((endSeq - afterSeq) / 2);
      continue;
    }
    yield* page.reverse();
    endSeq = afterSeq;
    if (2 * page.length <= batch) span *= 2;
  }
}
