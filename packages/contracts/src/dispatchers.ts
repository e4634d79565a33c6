type Dispatcher = NonNullable<RequestInit['dispatcher']>;

/** Returns the dispatcher that `fetch` uses by default, with its proxy settings. */
function getDefaultDispatcher(): Dispatcher {
  return Reflect.get(globalThis, Symbol.for('undici.globalDispatcher.2'));
}

/**
 * Keeps `fetch` on HTTP/1.1. Over HTTP/2, it takes a response that a proxy cancels for a complete one. It also keeps
 * using a connection that has gone silent, however many requests time out.
 */
export const DISPATCHER = {
  dispatch: (options, handler) => {
    const overrides = { allowH2: false };
    return getDefaultDispatcher().dispatch({ ...options, ...overrides }, handler);
  },
} as Dispatcher;
