import { setTimeout as sleep } from 'node:timers/promises';
import type * as OpenTelemetry from '@opentelemetry/api';
import { setTracer, type Tracer } from './spans.ts';
import type { Logger } from './telemetry.ts';

/** The longest that an unreachable collector can delay shutdown. */
const FLUSH_MS = 2000;
/** Only versions after 00 may have extra fields. */
const TRACEPARENT = /^(?!ff|00.{53}-)[\da-f]{2}-([\da-f]{32})-([\da-f]{16})-([\da-f]{2})(?:-.*)?$/u;

/** Whether the standard `OTEL_*` variables configure a span exporter. */
function isTracingOn(env: NodeJS.ProcessEnv): boolean {
  if (env.OTEL_SDK_DISABLED?.toLowerCase() === 'true' || env.OTEL_TRACES_EXPORTER === 'none') return false;
  return Boolean(
    env.OTEL_EXPORTER_OTLP_ENDPOINT || env.OTEL_EXPORTER_OTLP_TRACES_ENDPOINT || env.OTEL_TRACES_EXPORTER,
  );
}

/**
 * Exports spans as configured by the `OTEL_*` variables. If they aren't set, the SDK isn't even loaded.
 * @returns a disposable that flushes the remaining spans, or undefined while tracing is off
 */
export async function startTracing(service: string, logger: Logger): Promise<AsyncDisposable | undefined> {
  if (!isTracingOn(process.env)) return undefined;
  const [api, { NodeSDK }] = await Promise.all([
    import('@opentelemetry/api'),
    import('@opentelemetry/sdk-node'),
  ]);
  const warn = (reason: unknown) => logger.warn({ reason: String(reason) }, 'tracing failed');
  api.diag.setLogger({ error: warn, warn, info: warn, debug: warn, verbose: warn }, api.DiagLogLevel.WARN);
  // Export only traces: metrics go to Prometheus, and logs to standard output.
  const sdk = new NodeSDK({
    serviceName: process.env.OTEL_SERVICE_NAME || service,
    metricReaders: [],
    logRecordProcessors: [],
  });
  sdk.start();
  setTracer(createTracer(api));
  return {
    [Symbol.asyncDispose]: () =>
      Promise.race([sdk.shutdown().catch(warn), sleep(FLUSH_MS, undefined, { ref: false })]),
  };
}

/** Parses `traceparent` directly. Our services always use the W3C format, whatever OTEL_PROPAGATORS selects. */
function continueTrace({ ROOT_CONTEXT, isSpanContextValid, trace }: typeof OpenTelemetry, traceparent = '') {
  const [, traceId = '', spanId = '', flags = ''] = TRACEPARENT.exec(traceparent.trim()) ?? [];
  const parent = { traceId, spanId, traceFlags: Number.parseInt(flags, 16), isRemote: true };
  return isSpanContextValid(parent) ? trace.setSpanContext(ROOT_CONTEXT, parent) : ROOT_CONTEXT;
}

function createTracer(api: typeof OpenTelemetry): Tracer {
  const { context, SpanKind, SpanStatusCode, trace } = api;
  const tracer = trace.getTracer('colonnade');
  const kinds = {
    server: SpanKind.SERVER,
    client: SpanKind.CLIENT,
    producer: SpanKind.PRODUCER,
    consumer: SpanKind.CONSUMER,
  };
  return {
    start(name, options) {
      const parent = 'traceparent' in options ? continueTrace(api, options.traceparent) : context.active();
      const kind = options.kind === undefined ? SpanKind.INTERNAL : kinds[options.kind];
      const span = tracer.startSpan(name, { kind, attributes: options.attributes }, parent);
      return {
        run: (work) => context.with(trace.setSpan(parent, span), work),
        end(failure, attributes = {}) {
          if (failure !== undefined)
            span.setStatus({ code: SpanStatusCode.ERROR }).setAttribute('error.type', failure);
          span.setAttributes(attributes).end();
        },
      };
    },
    current() {
      const span = trace.getActiveSpan()?.spanContext();
      if (span === undefined || !trace.isSpanContextValid(span)) return undefined;
      const flags = span.traceFlags.toString(16).padStart(2, '0');
      return { traceId: span.traceId, traceparent: `00-${span.traceId}-${span.spanId}-${flags}` };
    },
  };
}
