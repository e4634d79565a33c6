import { ColonnadeError } from '@colonnade/contracts';

/** Each request holds its files and scopes in memory. Allowing two keeps one slow upload from blocking the rest. */
const MAX_CONCURRENT = 2;
/** The pipelines of several pull requests often start together. */
const MAX_WAITING_PER_CALLER = 50;
const MAX_WAITING = 200;

/**
 * Returns a function that queues a pull, plan or apply and runs it in turn. A caller has only one turn at a time, so
 * that nobody can block everyone else. The function throws ColonnadeError `overloaded` if the queue is full.
 */
export function createRequestQueue(): <T>(caller: string, work: () => Promise<T>) => Promise<T> {
  const waiting: { caller: string; start(): void }[] = [];
  const running = new Set<string>();
  const canStart = (caller: string) => running.size < MAX_CONCURRENT && !running.has(caller);
  return async (caller, work) => {
    if (canStart(caller)) running.add(caller);
    else {
      const callerEntries = waiting.filter((entry) => entry.caller === caller);
      if (callerEntries.length === MAX_WAITING_PER_CALLER || waiting.length === MAX_WAITING)
        throw new ColonnadeError('overloaded', 'too many plans are waiting; try again later');
      await new Promise<void>((start) => waiting.push({ caller, start }));
    }
    try {
      return await work();
    } finally {
      running.delete(caller);
      const next = waiting.find((entry) => canStart(entry.caller));
      if (next !== undefined) {
        waiting.splice(waiting.indexOf(next), 1);
        running.add(next.caller);
        next.start();
      }
    }
  };
}
