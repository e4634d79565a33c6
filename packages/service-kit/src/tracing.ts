import { setTimeout as sleep } from 'node:timers/promises';
import { readTraceContext } from '@colonnade/contracts';
import type * as OpenTelemetry from '@opentelemetry/api';
import { type EntrySpanOptions, setTracer, type Tracer } from './spans.ts';
import type { Logger } from './telemetry.ts';
import { createTracingWarner } from './tracing-warnings.ts';
import { VERSION } from './version.ts';

/** The longest that an unreachable collector can delay shutdown. */
const FLUSH_TIMEOUT_MS = 2000;

/** Whether the standard `OTEL_*` variables configure a span exporter. A rehearsal's collector is production's. */
function isTracingOn(env: NodeJS.ProcessEnv): boolean {
  if (env.REHEARSAL === 'true') return false;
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
  const warn = createTracingWarner(logger);
  api.diag.setLogger({ error: warn, warn, info: warn, debug: warn, verbose: warn }, api.DiagLogLevel.WARN);
  // Export only traces: metrics go to Prometheus, and logs to standard output.
  const sdk = new NodeSDK({
    serviceName: process.env.OTEL_SERVICE_NAME || service,
    metricReaders: [],
    logRecordProcessors: [],
  });
  startWithVersion(sdk);
  setTracer(createTracer(api));
  return {
    [Symbol.asyncDispose]: () =>
      Promise.race([sdk.shutdown().catch(warn), sleep(FLUSH_TIMEOUT_MS, undefined, { ref: false })]),
  };
}

/** The SDK reads its resource from the environment as it starts. The operator's attributes come last, so they win. */
function startWithVersion(sdk: { start(): void }): void {
  const originalAttributes = process.env.OTEL_RESOURCE_ATTRIBUTES;
  process.env.OTEL_RESOURCE_ATTRIBUTES = [`service.version=${VERSION}`, originalAttributes]
    .filter(Boolean)
    .join(',');
  sdk.start();
  if (originalAttributes === undefined) delete process.env.OTEL_RESOURCE_ATTRIBUTES;
  else process.env.OTEL_RESOURCE_ATTRIBUTES = originalAttributes;
}

/** Parses the context directly. Our services always use the W3C format, whatever OTEL_PROPAGATORS selects. */
function continueTrace(
  { ROOT_CONTEXT, createTraceState, trace }: typeof OpenTelemetry,
  options: EntrySpanOptions,
) {
  const parent = readTraceContext(options);
  if (parent === undefined) return ROOT_CONTEXT;
  const [, traceId = '', spanId = '', flags = ''] = parent.traceparent.split('-');
  return trace.setSpanContext(ROOT_CONTEXT, {
    traceId,
    spanId,
    traceFlags: Number.parseInt(flags, 16),
    isRemote: true,
    ...(parent.tracestate && { traceState: createTraceState(parent.tracestate) }),
  });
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
  const annotate = (span: OpenTelemetry.Span | undefined, failure?: string, attributes = {}) => {
    if (failure !== undefined)
      span?.setStatus({ code: SpanStatusCode.ERROR }).setAttribute('error.type', failure);
    span?.setAttributes(attributes);
  };
  return {
    annotate: (failure, attributes) => annotate(trace.getActiveSpan(), failure, attributes),
    start(name, options) {
      const parent = 'traceparent' in options ? continueTrace(api, options) : context.active();
      const kind = options.kind === undefined ? SpanKind.INTERNAL : kinds[options.kind];
      const span = tracer.startSpan(name, { kind, attributes: options.attributes }, parent);
      return {
        run: (work) => context.with(trace.setSpan(parent, span), work),
        end(failure, attributes) {
          annotate(span, failure, attributes);
          span.end();
        },
      };
    },
    current() {
      const span = trace.getActiveSpan()?.spanContext();
      if (span === undefined || !trace.isSpanContextValid(span)) return undefined;
      const flags = span.traceFlags.toString(16).padStart(2, '0');
      const traceparent = `00-${span.traceId}-${span.spanId}-${flags}`;
      const tracestate = span.traceState?.serialize();
      return { traceId: span.traceId, context: { traceparent, ...(tracestate && { tracestate }) } };
    },
  };
}
