import { toColonnadeError } from '@colonnade/contracts';
import type { Attributes } from '@opentelemetry/api';

/** Attributes hold names and numbers, never a value or a token. */
export type SpanOptions = {
  kind?: 'server' | 'client' | 'producer' | 'consumer';
  attributes?: Attributes;
};

/** `traceparent` names the parent in another process. Without a well-formed one, the span begins a trace. */
export type EntryOptions = SpanOptions & { traceparent: string | undefined };

export type Span = {
  /** Spans, log lines and audit records of the work belong to this span. */
  run<T>(work: () => T): T;
  /** @param failure the code of an error; its message stays out of the trace */
  end(failure?: string, attributes?: Attributes): void;
};

/** What `tracing.ts` makes of OpenTelemetry. */
export type Tracer = {
  start(name: string, options: SpanOptions | EntryOptions): Span;
  current(): { traceId: string; traceparent: string } | undefined;
};

/** Undefined while tracing is off: every function here then costs one comparison. */
let tracer: Tracer | undefined;

/** Turns tracing on for this process. */
export function setTracer(given: Tracer): void {
  tracer = given;
}

/** Begins a span where work enters this process; the caller ends it. Undefined while tracing is off. */
export function startEntrySpan(name: string, options: EntryOptions): Span | undefined {
  return tracer?.start(name, options);
}

/**
 * Does the work in a span. With `traceparent` among the options, the work enters this process here. Otherwise it is a step of
 * the current span, and has no span outside of one: what a service polls for makes no traces.
 * @param failureOf for work that returns its failure instead of throwing it
 * @throws what the work throws
 */
export function inSpan<T>(
  name: string,
  options: SpanOptions | EntryOptions,
  work: () => Promise<T>,
  failureOf?: (result: T) => string | undefined,
): Promise<T> {
  if (tracer === undefined || !('traceparent' in options || tracer.current() !== undefined)) return work();
  const span = tracer.start(name, options);
  return span.run(async () => {
    try {
      const result = await work();
      span.end(failureOf?.(result));
      return result;
    } catch (thrown) {
      span.end(toColonnadeError(thrown).code);
      throw thrown;
    }
  });
}

/** The id of the current trace, 32 hex digits. Undefined outside of a span, and while tracing is off. */
export function currentTraceId(): string | undefined {
  return tracer?.current()?.traceId;
}

/** The current span as a W3C `traceparent`, for another process. Undefined outside of a span, and while tracing is off. */
export function currentTraceparent(): string | undefined {
  return tracer?.current()?.traceparent;
}
