import type { Redis } from 'ioredis';

/** Takes the replies of many requests at once. */
export type ReplyReader = {
  /** The reply under a key, or undefined when none came in time. @throws what Redis or the client throws */
  receive(key: string, waitMs: number): Promise<Buffer | undefined>;
  close(): void;
};

type Waiter = { resolve: (reply: Buffer | undefined) => void; reject: (thrown: unknown) => void };

/** How long one pop may hold up those behind it, milliseconds. */
const TURN_MS = 100;
/** The longest that a new key waits behind slow ones, in milliseconds. */
const SLOW_TURN_MS = 20;
/** Keys of one command. */
const MAX_KEYS = 256;

/**
 * Reads all replies over one connection, for a client that lives long. Each reply is popped by its own command, in the
 * order of the requests, which is about the order of the answers. So a reply costs one command and no wake-up. A
 * missing reply holds up those behind it only for its turn. Then one command on a second connection also waits for all
 * outstanding replies, until the first connection has caught up. Whichever pops a reply hands it over.
 */
export function createReplyReader(open: () => Redis): ReplyReader {
  const waiting = new Map<string, Waiter>();
  const settle = (key: string, end: (waiter: Waiter) => void): void => {
    const waiter = waiting.get(key);
    waiting.delete(key);
    if (waiter !== undefined) end(waiter);
  };
  const aside = createAside(open, settle);
  let line: Redis | undefined;
  let lined = 0;
  let isHeldUp = false;

  const popInLine = async (key: string): Promise<void> => {
    line ??= open();
    lined += 1;
    try {
      const popped = await line.blpopBuffer(key, TURN_MS / 1000);
      if (popped !== null) settle(key, ({ resolve }) => resolve(popped[1]));
      else if (waiting.has(key)) {
        isHeldUp = true;
        aside.add(waiting.keys());
      }
    } catch (thrown) {
      settle(key, ({ reject }) => reject(thrown));
    } finally {
      lined -= 1;
      if (lined === 0) isHeldUp = false;
    }
  };
  return {
    receive(key, waitMs) {
      const { promise, resolve, reject } = Promise.withResolvers<Buffer | undefined>();
      waiting.set(key, { resolve, reject });
      const timer = setTimeout(() => settle(key, (waiter) => waiter.resolve(undefined)), waitMs);
      if (isHeldUp) aside.add([key]);
      else void popInLine(key);
      return promise.finally(() => {
        clearTimeout(timer);
        aside.drop(key);
      });
    },
    close() {
      line?.disconnect();
      aside.close();
    },
  };
}

/** The second connection: one command for all keys it is given, again and again until none is left. */
function createAside(open: () => Redis, settle: (key: string, end: (waiter: Waiter) => void) => void) {
  const keys = new Set<string>();
  let redis: Redis | undefined;
  let isRunning = false;
  const run = async (): Promise<void> => {
    isRunning = true;
    try {
      redis ??= open();
      while (keys.size > 0) {
        const popped = await redis.blpopBuffer(...takeTurns(keys), SLOW_TURN_MS / 1000);
        if (popped === null) continue;
        const key = String(popped[0]);
        keys.delete(key);
        settle(key, ({ resolve }) => resolve(popped[1]));
      }
    } catch (thrown) {
      for (const key of keys) settle(key, ({ reject }) => reject(thrown));
      keys.clear();
    } finally {
      isRunning = false;
    }
  };
  return {
    add(more: Iterable<string>): void {
      for (const key of more) keys.add(key);
      if (!isRunning) void run();
    },
    drop: (key: string) => void keys.delete(key),
    close: () => redis?.disconnect(),
  };
}

/** Takes as many keys as one command holds, and moves them to the end, so that every key gets its turn. */
function takeTurns(keys: Set<string>): readonly string[] {
  const taken = [...keys].slice(0, MAX_KEYS);
  if (taken.length < keys.size) {
    for (const key of taken) {
      keys.delete(key);
      keys.add(key);
    }
  }
  return taken;
}
