import { once } from 'node:events';
import http from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { waitFor } from './wait-for.ts';

type Span = {
  traceId: string;
  spanId: string;
  parentSpanId?: string;
  name: string;
  traceState?: string;
  attributes: { key: string; value: object }[];
  status: { code?: number };
};
type OtlpExport = {
  resourceSpans: {
    resource: { attributes: { key: string; value: { stringValue?: string } }[] };
    scopeSpans: { spans: Span[] }[];
  }[];
};

export type SpanCollector = Disposable & {
  /** The variables that make a service send its spans here. */
  env: Record<string, string>;
  /** The spans received so far, each named `service: span`. */
  spans: readonly Span[];
  /** The raw body of every request. */
  bodies: readonly Buffer[];
  /**
   * Waits until the trace has a span whose ancestry matches `pattern`. The names are joined by ` > `, outermost first.
   */
  waitForSpan(traceId: string, pattern: RegExp): Promise<Span>;
};

/** Starts an OTLP receiver on loopback, and parses the spans that arrive as JSON. */
export async function startSpanCollector(host = '127.0.0.1'): Promise<SpanCollector> {
  const spans: Span[] = [];
  const bodies: Buffer[] = [];
  const server = http.createServer(async (request, response) => {
    const body = await buffer(request).catch(() => undefined);
    if (body === undefined) return;
    bodies.push(body);
    if (request.headers['content-type'] !== 'application/json') return void response.end();
    for (const { resource, scopeSpans } of (JSON.parse(String(body)) as OtlpExport).resourceSpans) {
      const service = resource.attributes.find(({ key }) => key === 'service.name')?.value.stringValue;
      for (const span of scopeSpans.flatMap((scope) => scope.spans))
        spans.push({ ...span, name: `${service}: ${span.name}` });
    }
    response.end('{}');
  });
  await once(server.listen(0, host), 'listening');
  const formatAncestry = (span: Span): string => {
    const parent = spans.find(({ spanId }) => spanId === span.parentSpanId);
    return parent === undefined ? span.name : `${formatAncestry(parent)} > ${span.name}`;
  };
  return {
    spans,
    bodies,
    env: {
      OTEL_EXPORTER_OTLP_ENDPOINT: `http://${host}:${(server.address() as AddressInfo).port}`,
      OTEL_EXPORTER_OTLP_PROTOCOL: 'http/json',
      OTEL_BSP_SCHEDULE_DELAY: '50',
      // Traces must stay connected regardless of this setting.
      OTEL_PROPAGATORS: 'b3',
    },
    async waitForSpan(traceId, pattern) {
      const listTraceSpans = () => spans.filter((span) => span.traceId === traceId);
      return await waitFor(
        String(pattern),
        async () => listTraceSpans().find((span) => pattern.test(formatAncestry(span))),
        {
          limitMs: 30_000,
        },
      ).catch((cause) => {
        throw new Error(`no ${pattern} among:\n${listTraceSpans().map(formatAncestry).join('\n')}`, {
          cause,
        });
      });
    },
    [Symbol.dispose]: () => server.close().closeAllConnections(),
  };
}

export function getSpanAttributes({ attributes }: Span): Record<string, unknown> {
  return Object.fromEntries(attributes.map(({ key, value }) => [key, Object.values(value)[0]]));
}
