import type { ConnectedExchange, StreamBounds } from '@colonnade/bus';
import { SERVICE_EVENTS_STREAM as SOURCE } from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import type { EventReaderProgress } from '../service-events/trim.ts';
import {
  getLastScannedSeq,
  type InboxProgress,
  isStreamLikelyReplaced,
  readInboxProgress,
} from './position.ts';
import { readSubscribers, type Subscriber } from './subscriber.ts';

const UNKNOWN_PROGRESS_REASON = 'the exchange does not say which events its subscribers have taken';

/**
 * Reads each subscriber's position in the service event stream. A subscriber whose inbox is missing or unreachable
 * still needs every event since its subscription began.
 * @param exchange undefined if there is no connection
 * @throws ColonnadeError `unavailable`
 */
export async function readInboxReaders(
  store: Pick<EstateStore, 'listServices'>,
  exchange: ConnectedExchange | undefined,
  bounds: StreamBounds,
): Promise<EventReaderProgress[]> {
  const readers = Array.from((await readSubscribers(store)).values(), async (subscriber) => {
    const fromStart = toEventReader(subscriber, { position: subscriber.start, backlog: {} }, bounds);
    try {
      const progress = exchange && (await findProgress(exchange, subscriber));
      return progress
        ? toEventReader(subscriber, progress, bounds)
        : { ...fromStart, why: UNKNOWN_PROGRESS_REASON };
    } catch (error) {
      return { ...fromStart, why: `${UNKNOWN_PROGRESS_REASON} (${(error as Error).message})` };
    }
  });
  return await Promise.all(readers);
}

async function findProgress(
  exchange: ConnectedExchange,
  subscriber: Subscriber,
): Promise<InboxProgress | undefined> {
  const inbox = exchange.getInbox(subscriber.service);
  const { subscription, incarnation } = await inbox.readUsage();
  return subscription === subscriber.id ? await readInboxProgress(inbox, subscriber, incarnation) : undefined;
}

/**
 * Converts an inbox's progress to an `EventReaderProgress`. In the range that a full inbox has counted, it needs only the
 * events of the services it subscribes to.
 */
function toEventReader(
  { service: name, wants }: Pick<Subscriber, 'service' | 'wants'>,
  progress: InboxProgress,
  { createdMs }: Pick<StreamBounds, 'createdMs'>,
): EventReaderProgress {
  // The inbox may have moved past `lastSeq` since it was read, so only the creation time can reveal a replaced stream.
  const isReplaced = isStreamLikelyReplaced(
    { createdMs, lastSeq: Number.POSITIVE_INFINITY },
    progress,
    SOURCE,
  );
  const patterns = [wants.events, ...(progress.backlog[SOURCE] ?? []).map((range) => range.patterns)].flat();
  return {
    why: `the subscriber ${name} has not taken its events yet (if it is gone: "colonnade subscription delete ${name}")`,
    subscriber: name,
    handledUntil(service) {
      if (isReplaced) return 0;
      const isNamed = hasPatternForService(patterns, service);
      return isNamed ? progress.position[SOURCE].seq : getLastScannedSeq(progress, SOURCE);
    },
  };
}

export function hasPatternForService(patterns: readonly string[], service: string): boolean {
  return patterns.some((pattern) => pattern.startsWith(`${service}:`) || pattern.startsWith('*:'));
}
