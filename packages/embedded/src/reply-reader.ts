import type { Redis } from 'ioredis';

/** Receives the replies to many concurrent requests. */
export type ReplyReader = {
  /**
   * Returns the reply stored under a key, or undefined on timeout.
   * @throws any error from Redis or the client
   */
  receive(key: string, waitMs: number): Promise<Buffer | undefined>;
  close(): void;
};

type Waiter = { resolve: (reply: Buffer | undefined) => void; reject: (thrown: unknown) => void };

/** The longest time that one pop may block the pops queued behind it. */
const TURN_MS = 100;
/** The longest time that a new key waits behind slow ones. */
const SLOW_TURN_MS = 20;
/** The maximum number of keys in one BLPOP command. */
const MAX_KEYS = 256;

/**
 * Reads all replies over one connection, for a long-lived client. Each reply is popped by its own command in request
 * order, which is roughly the order in which replies arrive, so a reply costs one command and no wake-up.
 * A missing reply blocks the queue for at most `TURN_MS`. After that, a second connection also waits for all
 * outstanding replies with a single command, until the first connection catches up. Whichever connection pops a reply
 * delivers it.
 */
export function createReplyReader(open: () => Redis): ReplyReader {
  const waiting = new Map<string, Waiter>();
  const settle = (key: string, end: (waiter: Waiter) => void): void => {
    const waiter = waiting.get(key);
    waiting.delete(key);
    if (waiter !== undefined) end(waiter);
  };
  const aside = createOverflowReader(open, settle);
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

/** Runs the second connection, which waits on all of its keys with one command and repeats until none are left. */
function createOverflowReader(
  open: () => Redis,
  settle: (key: string, end: (waiter: Waiter) => void) => void,
) {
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

/** Takes as many keys as fit in one command and moves them to the end, so that every key gets a turn. */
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
