/** W3C Trace Context. HTTP headers, NATS headers and CloudEvents attributes all use these names. */
export type TraceContext = { traceparent: string; tracestate?: string };

/** Neither ID may be all zeros, and only versions after 00 may have extra fields. */
const TRACEPARENT =
  /^(?!ff|00.{53}-)[\da-f]{2}(-(?!0{32})[\da-f]{32}-(?!0{16})[\da-f]{16}-[\da-f]{2})(?:-.*)?$/u;
/** The standard requires propagating up to 512 characters. */
const MAX_STATE_CHARS = 512;
/** When a state is too long, the standard drops the entries over this size first. */
const LARGE_ENTRY_CHARS = 128;
const MAX_ENTRIES = 32;
const PRINTABLE = /^[\x20-\x7e]+$/u;

/** Reads the context from headers or attributes. Malformed parts are dropped, so the result is safe in any header. */
export function readTraceContext(carrier: Readonly<Record<string, unknown>>): TraceContext | undefined {
  const { traceparent, tracestate } = carrier;
  const ids = typeof traceparent === 'string' ? TRACEPARENT.exec(traceparent.trim())?.[1] : undefined;
  if (ids === undefined) return undefined;
  const state = typeof tracestate === 'string' ? normalizeState(tracestate) : '';
  return { traceparent: `00${ids}`, ...(PRINTABLE.test(state) && { tracestate: state }) };
}

/** Removes the tabs between entries, which are not printable, and drops whole entries until the rest fit. */
function normalizeState(state: string): string {
  if (state.length <= MAX_STATE_CHARS && !state.includes('\t')) return state;
  const entries = state
    .split(',')
    .map((entry) => entry.trim())
    .filter(Boolean)
    .slice(0, MAX_ENTRIES);
  while (entries.join().length > MAX_STATE_CHARS) {
    // Without a large entry, the index is -1, which removes the last one.
    const index = entries.findLastIndex((entry) => entry.length > LARGE_ENTRY_CHARS);
    entries.splice(index, 1);
  }
  return entries.join();
}

export function readTraceFromHeaders(
  headers: { get(name: string): string } | undefined,
): TraceContext | undefined {
  const traceparent = headers?.get('traceparent');
  return traceparent ? readTraceContext({ traceparent, tracestate: headers?.get('tracestate') }) : undefined;
}

/** Reads the context that a parent process, such as hook-runner or a CI job, passes in the environment. */
export function readTraceFromEnv(
  env: Readonly<Record<string, string | undefined>>,
): TraceContext | undefined {
  return readTraceContext({ traceparent: env.TRACEPARENT, tracestate: env.TRACESTATE });
}

/** Reads the context of a CloudEvent in JSON, which is parsed only if it may have one. */
export function readTraceFromEvent(json: string | Uint8Array): TraceContext | undefined {
  const text = typeof json === 'string' ? json : new TextDecoder().decode(json);
  return text.includes('"traceparent"') ? readTraceContext(JSON.parse(text)) : undefined;
}
