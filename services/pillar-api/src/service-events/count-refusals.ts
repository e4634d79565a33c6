import { ColonnadeError, type ErrorDetails } from '@colonnade/contracts';
import type { FastifyInstance, FastifyRequest } from 'fastify';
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
  // These refusals apply to only some events of a batch.
  const partialCounts = new WeakMap<FastifyRequest, number>();
  app.addHook('onError', async (request, _reply, error) => {
    if (error instanceof ColonnadeError && error.reason === 'event_id_reused')
      partialCounts.set(request, (error.details as ErrorDetails<'event_id_reused'>).fields.length);
  });
  app.addHook('onResponse', async (request, { statusCode }) => {
    if (statusCode < 400 || request.method !== 'POST' || request.routeOptions.url !== '/events') return;
    const service = getCallerService(request);
    if (service === undefined) return;
    const body = (request.body as ParsedBody | undefined)?.tree;
    // Only a response that was withheld for lack of its audit record has no code.
    const { problemCode: code = 'audit_unavailable', problemReason: reason } = request;
    const count = partialCounts.get(request) ?? (Array.isArray(body) ? body.length : 1);
    telemetry.eventsRefused(service, count, { code, reason });
  });
}
