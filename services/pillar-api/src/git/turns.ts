import { ColonnadeError } from '@colonnade/contracts';

/** Each holds its files and their scopes in memory. With two, one slow upload does not stop the others. */
const AT_ONCE = 2;
/** The pipelines of several pull requests often start together. */
const MOST_WAITING = 50;

/** Gives a function that runs a pull, a plan or an apply when it is its turn. It throws ColonnadeError `overloaded`. */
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
