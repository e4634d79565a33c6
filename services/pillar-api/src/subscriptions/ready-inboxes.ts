import type { Exchange, Inbox } from '@colonnade/bus';
import type { Subscriber } from './subscriber.ts';

type UseInbox = <T>(
  exchange: Exchange,
  subscriber: Subscriber,
  work: (inbox: Inbox) => Promise<T>,
) => Promise<T>;
type Ready = { inbox: Inbox; forget(): void };

const TRUST_MS = 10_000;

/**
 * Returns a function that runs `work` on a subscriber's inbox, creating the inbox if necessary. An inbox that was just
 * checked is trusted until it fails or is reset, which saves each poll and acknowledgment two requests.
 */
export function trackReadyInboxes(): UseInbox {
  const known = new Map<string, Ready>();
  const prepare = async (inbox: Inbox, id: string): Promise<Ready> => {
    // If either read fails, `prepare` repairs the inbox or throws the cause.
    const [fill] = await Promise.all([inbox.readFill(), inbox.countUnacknowledged()]).catch(() => []);
    if (fill?.subscription !== id) await inbox.prepare(id);
    const watching = inbox.watch((news) => news === 'reset' && forget());
    const timer = setTimeout(forget, TRUST_MS * (1 - Math.random() / 2)).unref();
    function forget(): void {
      known.delete(id);
      clearTimeout(timer);
      watching[Symbol.dispose]();
    }
    known.set(id, { inbox, forget });
    return { inbox, forget };
  };
  return async (exchange, { service, id }, work) => {
    const { inbox, forget } = known.get(id) ?? (await prepare(exchange.inboxOf(service), id));
    try {
      return await work(inbox);
    } catch (thrown) {
      forget();
      throw thrown;
    }
  };
}
