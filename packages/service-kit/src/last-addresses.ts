import dns from 'node:dns';

type Answer = [error: NodeJS.ErrnoException | null, ...found: unknown[]];
type Callback = (...answer: Answer) => void;
export type Lookup = (name: string, options: unknown, callback: Callback) => void;

/** A name server that works answers sooner, and every client waits longer for its connection. */
const PATIENCE_MS = 250;
/** Webhooks can have any number of names. */
const MAX_NAMES = 1000;

/**
 * A name server that hangs delays each lookup by seconds, so no client could connect again in time. The function that
 * this returns asks for a name only once at a time, and gives the name's last addresses while the answer is late.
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
      // The address of a deleted name may be somebody else's by now.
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

/** For the whole process, because the client of NATS takes no function for lookups. */
export function useLastAddresses(): void {
  const lookup = withLastAddresses(dns.lookup as Lookup);
  const withOptionalOptions = (name: string, ...rest: [Callback] | [unknown, Callback]): void =>
    rest.length === 1 ? lookup(name, {}, ...rest) : lookup(name, ...rest);
  Object.assign(dns, { lookup: withOptionalOptions });
}
