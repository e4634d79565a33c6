import { type TraceContext, toColonnadeError } from '@colonnade/contracts';
import type { Attributes } from '@opentelemetry/api';

/** Attributes may hold names and numbers, but never a pillar value or a token. */
export type SpanOptions = {
  kind?: 'server' | 'client' | 'producer' | 'consumer';
  attributes?: Attributes;
};

/**
 * `traceparent` identifies the parent span in another process. If it is missing or malformed, the span starts a new
 * trace.
 */
export type EntrySpanOptions = SpanOptions & {
  traceparent: string | undefined;
  tracestate?: string | undefined;
};

export type Span = {
  /** Runs `work` so that its spans, log lines and audit records belong to this span. */
  run<T>(work: () => T): T;
  /** @param failure the error code, because error messages are kept out of traces */
  end(failure?: string, attributes?: Attributes): void;
};

/** The interface that `tracing.ts` implements with OpenTelemetry. */
export type Tracer = {
  start(name: string, options: SpanOptions | EntrySpanOptions): Span;
  current(): { traceId: string; context: TraceContext } | undefined;
  annotate(failure: string | undefined, attributes: Attributes): void;
};

/** Undefined while tracing is off, so that each function here costs only one comparison. */
let tracer: Tracer | undefined;

export function setTracer(newTracer: Tracer): void {
  tracer = newTracer;
}

export function isTracing(): boolean {
  return tracer !== undefined;
}

/** Adds an outcome to the current span, if there is one. */
export function annotateSpan(failure: string | undefined, attributes: Attributes = {}): void {
  tracer?.annotate(failure, attributes);
}

/** Starts a span for work that enters this process. The caller must end it. Returns undefined while tracing is off. */
export function startEntrySpan(name: string, options: EntrySpanOptions): Span | undefined {
  return tracer?.start(name, options);
}

/**
 * Runs work in a span. If the options include `traceparent`, this is an entry span. Otherwise it is a child of the
 * current span, and is skipped if there isn't one, so that background polling creates no traces.
 * @param getFailureCode extracts the error code from work that returns a failure instead of throwing
 * @throws whatever the work throws
 */
export function withSpan<T>(
  name: string,
  options: SpanOptions | EntrySpanOptions,
  work: () => Promise<T>,
  getFailureCode?: (result: T) => string | undefined,
): Promise<T> {
  if (tracer === undefined || !('traceparent' in options || tracer.current() !== undefined)) return work();
  const span = tracer.start(name, options);
  return span.run(async () => {
    try {
      const result = await work();
      span.end(getFailureCode?.(result));
      return result;
    } catch (error) {
      span.end(toColonnadeError(error).code);
      throw error;
    }
  });
}

/** Returns the current trace ID as 32 hex digits, or undefined outside a span or while tracing is off. */
export function getCurrentTraceId(): string | undefined {
  return tracer?.current()?.traceId;
}

/** Returns the current span's context for another process, or undefined outside a span or while tracing is off. */
export function getCurrentTrace(): TraceContext | undefined {
  return tracer?.current()?.context;
}
