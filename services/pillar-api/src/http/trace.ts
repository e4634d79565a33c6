import { readTraceContext } from '@colonnade/contracts';
import { startEntrySpan } from '@colonnade/service-kit/spans';
import type { FastifyInstance } from 'fastify';

/**
 * Creates a span for each request except those to `quietPaths`, because probes would flood the collector. Call this
 * before adding other hooks.
 */
export function traceRequests(app: FastifyInstance, quietPaths: readonly string[]): void {
  app.addHook('onRequest', (request, reply, next) => {
    const { method, headers } = request;
    const route = request.routeOptions.url;
    if (route !== undefined && quietPaths.includes(route)) return next();
    const span = startEntrySpan(route === undefined ? method : `${method} ${route}`, {
      kind: 'server',
      traceparent: undefined,
      ...readTraceContext(headers),
      attributes: {
        'http.request.method': method,
        'http.route': route,
        'url.scheme': request.protocol,
        // A path that matches no route could hold anything, even a token.
        'url.path': route === undefined ? 'REDACTED' : request.url.split('?', 1)[0],
      },
    });
    if (span === undefined) return next();
    reply.raw.once('close', () =>
      span.end(reply.statusCode >= 500 ? request.problemCode : undefined, {
        'http.response.status_code': reply.statusCode,
      }),
    );
    span.run(next);
  });
}
