type Dispatcher = NonNullable<RequestInit['dispatcher']>;

/** As long as the proxy of `colonnade deploy` waits, milliseconds. */
const ANSWER_MS = 3_600_000;

/** The dispatcher that `fetch` uses by default, with its proxy settings. Older releases of Node.js have only the first symbol. */
function defaultDispatcher(): Dispatcher {
  const find = (version: number) => Reflect.get(globalThis, Symbol.for(`undici.globalDispatcher.${version}`));
  return find(2) ?? find(1);
}

/** Makes `fetch` wait an hour for an answer instead of five minutes: a large import is answered only at its end. */
export const LONG_TIMEOUT_DISPATCHER = {
  dispatch: (options, handler) =>
    defaultDispatcher().dispatch({ ...options, headersTimeout: ANSWER_MS }, handler),
} as Dispatcher;
