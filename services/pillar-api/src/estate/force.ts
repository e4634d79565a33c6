import { AsyncLocalStorage } from 'node:async_hooks';

/** Carries `?force=true` from a request to its writes, so that no handler has to pass it on. */
const forced = new AsyncLocalStorage<true>();

/** An operation without this field refuses the request before it writes. */
export function asksForce({ query }: { query: unknown }): boolean {
  return (query as { force?: unknown } | null | undefined)?.force === 'true';
}

/** Runs a handler whose writes may break references. */
export function runForced<T>(handle: () => T): T {
  return forced.run(true, handle);
}

export function isForced(): boolean {
  return forced.getStore() === true;
}
