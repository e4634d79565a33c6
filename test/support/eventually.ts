import { waitFor } from './wait-for.ts';

/** Like `waitFor`, but allows time for several deliveries and restarts on a busy machine. */
export function eventually<T>(description: string, condition: () => T | Promise<T>) {
  return waitFor(description, condition, { limitMs: 90_000, everyMs: 100 });
}
