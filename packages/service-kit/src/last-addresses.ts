import dns from 'node:dns';

type Answer = [error: NodeJS.ErrnoException | null, ...found: unknown[]];
type Callback = (...answer: Answer) => void;
export type Lookup = (name: string, options: unknown, callback: Callback) => void;

/** Longer than a healthy name server needs, but shorter than any client's connection timeout. */
const PATIENCE_MS = 250;
/** Caps the cache, because webhooks can use any number of host names. */
const MAX_NAMES = 1000;

/**
 * Wraps a DNS lookup so that it falls back to a name's last known addresses when the answer is slow, and runs only one
 * query per name at a time. Otherwise a hanging name server would add seconds to each lookup, and no client could
 * reconnect in time.
 */
export function withLastAddresses(lookup: Lookup): Lookup {
  const known = new Map<string, Answer>();
  const asking = new Map<string, Set<Callback>>();
  const ask = (key: string, name: string, options: unknown): Set<Callback> => {
    const waiting = new Set<Callback>();
    lookup(name, options, (...answer) => {
      asking.delete(key);
      if (known.size >= MAX_NAMES) known.clear();
      if (answer[0] === null) known.set(key, answer);
      // Forget a deleted name, because its address may now belong to someone else.
      else if (answer[0].code === 'ENOTFOUND') known.delete(key);
      for (const callback of waiting) callback(...answer);
    });
    asking.set(key, waiting);
    return waiting;
  };
  return (name, options, callback) => {
    const key = JSON.stringify([name, options]);
    const waiting = asking.get(key) ?? ask(key, name, options);
    const last = known.get(key);
    const timer = last && setTimeout(() => answer(...last), PATIENCE_MS);
    const answer: Callback = (...given) => {
      clearTimeout(timer);
      waiting.delete(answer);
      callback(...given);
    };
    waiting.add(answer);
  };
}

/** Patches `dns.lookup` for the whole process, because the NATS client doesn't accept a custom lookup function. */
export function useLastAddresses(): void {
  const lookup = withLastAddresses(dns.lookup as Lookup);
  const withOptionalOptions = (name: string, ...rest: [Callback] | [unknown, Callback]): void =>
    rest.length === 1 ? lookup(name, {}, ...rest) : lookup(name, ...rest);
  Object.assign(dns, { lookup: withOptionalOptions });
}
