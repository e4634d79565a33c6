import type { FastifyInstance } from 'fastify';
import { getCallerService } from '../http/audit.ts';
import type { ParsedBody } from '../http/body.ts';
import type { Telemetry } from '../telemetry.ts';

/**
 * Counts the events that `POST /events` refuses. This is a hook, because the rate limit and the parser refuse requests
 * before the route sees them. A batch that was never parsed counts as one event.
 */
export function registerRefusalCounter(
  app: FastifyInstance,
  telemetry: Pick<Telemetry, 'eventsRefused'>,
): void {
  app.addHook('onResponse', async (request, { statusCode }) => {
    if (statusCode < 400 || request.method !== 'POST' || request.routeOptions.url !== '/events') return;
    const service = getCallerService(request);
    if (service === undefined) return;
    const body = (request.body as ParsedBody | undefined)?.tree;
    // Only a response that was withheld for lack of its audit record has no code.
    const { problemCode: code = 'audit_unavailable', problemReason: reason } = request;
    telemetry.eventsRefused(service, Array.isArray(body) ? body.length : 1, { code, reason });
  });
}
