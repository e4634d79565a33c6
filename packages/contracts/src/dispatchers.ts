type Dispatcher = NonNullable<RequestInit['dispatcher']>;

/** Matches the timeout of the proxy that `colonnade deploy` installs. */
const RESPONSE_TIMEOUT_MS = 3_600_000;

/** Returns the dispatcher that `fetch` uses by default, with its proxy settings. */
function getDefaultDispatcher(): Dispatcher {
  return Reflect.get(globalThis, Symbol.for('undici.globalDispatcher.2'));
}

/**
 * Keeps `fetch` on HTTP/1.1. Over HTTP/2, it takes a response that a proxy cancels for a complete one, so an export
 * could be cut off unnoticed. It also keeps using a connection that has gone silent, however many requests time out.
 */
function createDispatcher(timeouts: { headersTimeout?: number } = {}): Dispatcher {
  const overrides = { ...timeouts, allowH2: false };
  return {
    dispatch: (options, handler) => getDefaultDispatcher().dispatch({ ...options, ...overrides }, handler),
  } as Dispatcher;
}

export const DISPATCHER = createDispatcher();

/** Waits an hour for a response instead of five minutes, because a large import responds only when it is done. */
export const LONG_TIMEOUT_DISPATCHER = createDispatcher({ headersTimeout: RESPONSE_TIMEOUT_MS });
