import type { Exchange, StreamEnds } from '@colonnade/bus';
import { SERVICE_EVENTS_STREAM as SOURCE } from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import type { Reader } from '../service-events/trim.ts';
import { lookedUntil, looksReplaced, type Progress, readProgress } from './position.ts';
import { readSubscribers, type Subscriber } from './subscriber.ts';

const UNASKED = 'the exchange does not say which events its subscribers have taken';

/**
 * How far each subscriber has taken the events of services. One whose inbox is missing, or cannot be asked, still needs
 * all events since its subscription began.
 * @param exchange undefined while there is none
 * @throws ColonnadeError `unavailable`
 */
export async function readInboxReaders(
  store: Pick<EstateStore, 'listServices'>,
  exchange: Exchange | undefined,
  ends: StreamEnds,
): Promise<Reader[]> {
  const found = Array.from((await readSubscribers(store)).values(), async (subscriber) => {
    const fromStart = readerOf(subscriber, { position: subscriber.start, backlog: {} }, ends);
    try {
      const progress = exchange && (await findProgress(exchange, subscriber));
      return progress ? readerOf(subscriber, progress, ends) : { ...fromStart, why: UNASKED };
    } catch (thrown) {
      return { ...fromStart, why: `${UNASKED} (${(thrown as Error).message})` };
    }
  });
  return await Promise.all(found);
}

async function findProgress(exchange: Exchange, subscriber: Subscriber): Promise<Progress | undefined> {
  const inbox = exchange.inboxOf(subscriber.service);
  const { subscription, incarnation } = await inbox.readFill();
  return subscription === subscriber.id ? await readProgress(inbox, subscriber, incarnation) : undefined;
}

/** A full inbox needs only the events of the services that it names, as far as it has counted them. */
function readerOf(
  { service: name, wants }: Pick<Subscriber, 'service' | 'wants'>,
  progress: Progress,
  { createdMs }: Pick<StreamEnds, 'createdMs'>,
): Reader {
  // The inbox may have passed the last event since the ends were read, so only the time tells of another stream.
  const isReplaced = looksReplaced({ createdMs, lastSeq: Number.POSITIVE_INFINITY }, progress, SOURCE);
  const patterns = [wants.events, ...(progress.backlog[SOURCE] ?? []).map((one) => one.patterns)].flat();
  return {
    why: `the subscriber ${name} has not taken its events yet (if it is gone: "colonnade subscription delete ${name}")`,
    handledUntil(service) {
      if (isReplaced) return 0;
      const isNamed = patterns.some((one) => one.startsWith(`${service}:`) || one.startsWith('*:'));
      return isNamed ? progress.position[SOURCE].seq : lookedUntil(progress, SOURCE);
    },
  };
}
