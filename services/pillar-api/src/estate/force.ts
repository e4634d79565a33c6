import { AsyncLocalStorage } from 'node:async_hooks';

/** Carries `?force=true` from a request to its writes, so that no handler has to pass it on. */
const forced = new AsyncLocalStorage<'references' | 'all'>();

/** An operation without this field refuses the request before it writes. */
export function asksForce({ query }: { query: unknown }): boolean {
  return (query as { force?: unknown } | null | undefined)?.force === 'true';
}

/** Runs a handler whose writes may break references. */
export function runForced<T>(handle: () => T): T {
  return forced.run('references', handle);
}

export function isForced(): boolean {
  return forced.getStore() !== undefined;
}

/** Runs writes that may also break schemas. */
export function runUnchecked<T>(write: () => T): T {
  return forced.run('all', write);
}

export function isUnchecked(): boolean {
  return forced.getStore() === 'all';
}
