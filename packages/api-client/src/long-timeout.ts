type Dispatcher = NonNullable<RequestInit['dispatcher']>;

/** Matches the timeout of the proxy that `colonnade deploy` installs. */
const RESPONSE_TIMEOUT_MS = 3_600_000;

/** Returns the dispatcher that `fetch` uses by default, with its proxy settings. */
function getDefaultDispatcher(): Dispatcher {
  return Reflect.get(globalThis, Symbol.for('undici.globalDispatcher.2'));
}

/**
 * Makes `fetch` wait an hour for a response instead of five minutes, because a large import responds only when it is
 * done.
 */
export const LONG_TIMEOUT_DISPATCHER = {
  dispatch: (options, handler) =>
    getDefaultDispatcher().dispatch({ ...options, headersTimeout: RESPONSE_TIMEOUT_MS }, handler),
} as Dispatcher;
