import { waitFor } from '../support/wait-for.ts';

/** As `waitFor`, with time for several deliveries and restarts on a busy machine. */
export function eventually<T>(what: string, condition: () => T | Promise<T>) {
  return waitFor(what, condition, { limitMs: 90_000, everyMs: 100 });
}
