import type { ConnectedExchange, Inbox } from '@colonnade/bus';
import type { Subscriber } from './subscriber.ts';

type UseInbox = <T>(
  exchange: ConnectedExchange,
  subscriber: Subscriber,
  work: (inbox: Inbox) => Promise<T>,
) => Promise<T>;
type ReadyInbox = { inbox: Inbox; forget(): void };

const READY_TTL_MS = 10_000;

/**
 * Returns a function that runs `work` on a subscriber's inbox, creating the inbox if necessary. An inbox that was just
 * checked is trusted until it fails or is reset, which saves each poll and acknowledgment two requests.
 */
export function createPreparedInboxRunner(): UseInbox {
  const readyInboxes = new Map<string, ReadyInbox>();
  const prepare = async (inbox: Inbox, id: string): Promise<ReadyInbox> => {
    // If the read fails, `prepare` repairs the inbox or throws the cause.
    const usage = await inbox.readUsage().catch(() => undefined);
    if (usage?.subscription !== id) await inbox.prepare(id);
    const watcher = inbox.watch((notice) => notice === 'reset' && forget());
    const timer = setTimeout(forget, READY_TTL_MS * (1 - Math.random() / 2)).unref();
    function forget(): void {
      readyInboxes.delete(id);
      clearTimeout(timer);
      watcher[Symbol.dispose]();
    }
    readyInboxes.set(id, { inbox, forget });
    return { inbox, forget };
  };
  return async (exchange, { service, id }, work) => {
    const { inbox, forget } = readyInboxes.get(id) ?? (await prepare(exchange.getInbox(service), id));
    try {
      return await work(inbox);
    } catch (error) {
      forget();
      throw error;
    }
  };
}
