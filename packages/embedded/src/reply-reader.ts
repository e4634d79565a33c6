import type { Redis } from 'ioredis';

/** Receives the replies to many concurrent requests. */
export type RedisReplyReader = {
  /**
   * Returns the reply stored under a key, or undefined on timeout.
   * @throws any error from Redis or the client
   */
  receive(key: string, waitMs: number): Promise<Buffer | undefined>;
  close(): void;
};

type Waiter = { resolve: (reply: Buffer | undefined) => void; reject: (error: unknown) => void };

/** The longest time that one pop may block the pops queued behind it. */
const POP_TIMEOUT_MS = 100;
/** The longest time that a new key waits behind slow ones. */
const OVERFLOW_POP_TIMEOUT_MS = 20;
/** The maximum number of keys in one BLPOP command. */
const MAX_KEYS = 256;

/**
 * Reads all replies over one connection, for a long-lived client. Each reply is popped by its own command in request
 * order, which is roughly the order in which replies arrive, so a reply costs one command and no wake-up.
 * A missing reply blocks the queue for at most `POP_TIMEOUT_MS`. After that, a second connection also waits for all
 * outstanding replies with a single command, until the first connection catches up. Whichever connection pops a reply
 * delivers it.
 */
export function createRedisReplyReader(open: () => Redis): RedisReplyReader {
  const waiters = new Map<string, Waiter>();
  const settle = (key: string, complete: (waiter: Waiter) => void): void => {
    const waiter = waiters.get(key);
    waiters.delete(key);
    if (waiter !== undefined) complete(waiter);
  };
  const overflow = createOverflowReader(open, settle);
  let connection: Redis | undefined;
  let queuedCount = 0;
  let isBlocked = false;

  const popInOrder = async (key: string): Promise<void> => {
    connection ??= open();
    queuedCount += 1;
    try {
      const popped = await connection.blpopBuffer(key, POP_TIMEOUT_MS / 1000);
      if (popped !== null) settle(key, ({ resolve }) => resolve(popped[1]));
      else if (waiters.has(key)) {
        isBlocked = true;
        overflow.add(waiters.keys());
      }
    } catch (error) {
      settle(key, ({ reject }) => reject(error));
    } finally {
      queuedCount -= 1;
      if (queuedCount === 0) isBlocked = false;
    }
  };
  return {
    receive(key, waitMs) {
      const { promise, resolve, reject } = Promise.withResolvers<Buffer | undefined>();
      waiters.set(key, { resolve, reject });
      const timer = setTimeout(() => settle(key, (waiter) => waiter.resolve(undefined)), waitMs);
      if (isBlocked) overflow.add([key]);
      else void popInOrder(key);
      return promise.finally(() => {
        clearTimeout(timer);
        overflow.drop(key);
      });
    },
    close() {
      connection?.disconnect();
      overflow.close();
    },
  };
}

/** Runs the second connection, which waits on all of its keys with one command and repeats until none are left. */
function createOverflowReader(
  open: () => Redis,
  settle: (key: string, complete: (waiter: Waiter) => void) => void,
) {
  const keys = new Set<string>();
  let redis: Redis | undefined;
  let isRunning = false;
  const run = async (): Promise<void> => {
    isRunning = true;
    try {
      redis ??= open();
      while (keys.size > 0) {
        const popped = await redis.blpopBuffer(...takeNextBatch(keys), OVERFLOW_POP_TIMEOUT_MS / 1000);
        if (popped === null) continue;
        const key = String(popped[0]);
        keys.delete(key);
        settle(key, ({ resolve }) => resolve(popped[1]));
      }
    } catch (error) {
      for (const key of keys) settle(key, ({ reject }) => reject(error));
      keys.clear();
    } finally {
      isRunning = false;
    }
  };
  return {
    add(newKeys: Iterable<string>): void {
      for (const key of newKeys) keys.add(key);
      if (!isRunning) void run();
    },
    drop: (key: string) => void keys.delete(key),
    close: () => redis?.disconnect(),
  };
}

/** Takes as many keys as fit in one command and moves them to the end, so that every key gets a turn. */
function takeNextBatch(keys: Set<string>): readonly string[] {
  const batch = [...keys].slice(0, MAX_KEYS);
  if (batch.length < keys.size) {
    for (const key of batch) {
      keys.delete(key);
      keys.add(key);
    }
  }
  return batch;
}
