import dns from 'node:dns';

type LookupResult = [error: NodeJS.ErrnoException | null, ...found: unknown[]];
type Callback = (...result: LookupResult) => void;
export type DnsLookup = (name: string, options: unknown, callback: Callback) => void;

/** Longer than a healthy name server needs, but shorter than any client's connection timeout. */
const FALLBACK_DELAY_MS = 250;
/** Caps the cache, because webhooks can use any number of host names. */
const MAX_NAMES = 1000;

/**
 * Wraps a DNS lookup so that it falls back to a name's last known addresses when the answer is slow, and runs only one
 * query per name at a time. Otherwise a hanging name server would add seconds to each lookup, and no client could
 * reconnect in time.
 */
export function withDnsFallback(lookup: DnsLookup): DnsLookup {
  const cache = new Map<string, LookupResult>();
  const pendingLookups = new Map<string, Set<Callback>>();
  const startLookup = (key: string, name: string, options: unknown): Set<Callback> => {
    const waiters = new Set<Callback>();
    lookup(name, options, (...result) => {
      pendingLookups.delete(key);
      if (cache.size >= MAX_NAMES) cache.clear();
      if (result[0] === null) cache.set(key, result);
      // Forget a deleted name, because its address may now belong to someone else.
      else if (result[0].code === 'ENOTFOUND') cache.delete(key);
      for (const callback of waiters) callback(...result);
    });
    pendingLookups.set(key, waiters);
    return waiters;
  };
  return (name, options, callback) => {
    const key = JSON.stringify([name, options]);
    const waiters = pendingLookups.get(key) ?? startLookup(key, name, options);
    const cached = cache.get(key);
    const timer = cached && setTimeout(() => respond(...cached), FALLBACK_DELAY_MS);
    const respond: Callback = (...result) => {
      clearTimeout(timer);
      waiters.delete(respond);
      callback(...result);
    };
    waiters.add(respond);
  };
}

/** Patches `dns.lookup` for the whole process, because the NATS client doesn't accept a custom lookup function. */
export function installDnsFallback(): void {
  const lookup = withDnsFallback(dns.lookup as DnsLookup);
  const withOptionalOptions = (name: string, ...rest: [Callback] | [unknown, Callback]): void =>
    rest.length === 1 ? lookup(name, {}, ...rest) : lookup(name, ...rest);
  Object.assign(dns, { lookup: withOptionalOptions });
}
