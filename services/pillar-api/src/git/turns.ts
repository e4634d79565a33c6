import { ColonnadeError } from '@colonnade/contracts';

/** Each request holds its files and scopes in memory. Allowing two keeps one slow upload from blocking the rest. */
const AT_ONCE = 2;
/** The pipelines of several pull requests often start together. */
const MOST_WAITING = 50;

/**
 * Returns a function that queues a pull, plan or apply and runs it in turn. That function throws ColonnadeError
 * `overloaded` if the queue is full.
 */
export function createTurns(): <T>(work: () => Promise<T>) => Promise<T> {
  const waiting: (() => void)[] = [];
  let running = 0;
  return async (work) => {
    if (waiting.length === MOST_WAITING)
      throw new ColonnadeError('overloaded', 'too many plans are waiting; try again later');
    if (running < AT_ONCE) running += 1;
    else await new Promise<void>((resolve) => waiting.push(resolve));
    try {
      return await work();
    } finally {
      const next = waiting.shift();
      if (next === undefined) running -= 1;
      else next();
    }
  };
}
