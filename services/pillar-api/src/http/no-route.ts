import { ColonnadeError, type HttpMethod, OPERATIONS } from '@colonnade/contracts';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';

const METHODS: readonly HttpMethod[] = ['GET', 'POST', 'PUT', 'PATCH', 'DELETE'];
const OPERATION_NAMES: ReadonlySet<string> = new Set(OPERATIONS.map(({ name }) => name));

/** Returns the error for a request that matches no route, and sets `Allow` if the path supports other methods. */
export function createNoRouteError(
  app: FastifyInstance,
  reason: ColonnadeError | undefined,
  request: FastifyRequest,
  reply: FastifyReply,
): ColonnadeError {
  if (reason?.code === 'method_not_allowed') reply.header('allow', METHODS.join(', '));
  if (reason !== undefined) return reason;
  const url = getPath(request);
  // Check exact paths first, because the router also matches /pillars/list as /pillars/:pid.
  const exactMethods = METHODS.filter((method) => OPERATION_NAMES.has(`${method} ${url}`));
  const allowed: string[] =
    exactMethods.length > 0
      ? exactMethods
      : METHODS.filter((method) => app.findRoute({ url, method }) !== null);
  if (allowed.length === 0)
    return new ColonnadeError('not_found', 'there is no such path; /docs lists all paths');
  if (allowed[0] === 'GET') allowed.splice(1, 0, 'HEAD');
  reply.header('allow', allowed.join(', '));
  return new ColonnadeError('method_not_allowed', `this path accepts only ${allowed.join(', ')}`);
}

export function createEventsOnlyServerError(): ColonnadeError {
  return new ColonnadeError(
    'not_found',
    'this pillar-api has API_ROLE=events, so it serves only POST /events, /events/next, /events/ack, /events/delay and /events/reject: send other requests to one with another role',
  );
}

/**
 * Rejects a path such as `GET /masters/`, so that a script with an empty ID fails instead of getting the list.
 * @throws ColonnadeError `not_found`, pointing to the list route
 */
export function rejectIfEmptyId(request: FastifyRequest): void {
  const path = getPath(request);
  if (request.method !== 'GET' || !path.endsWith('/')) return;
  const list = `GET ${path.slice(0, -1)}`;
  if (OPERATION_NAMES.has(list))
    throw new ColonnadeError(
      'not_found',
      `the id after the last slash is empty; to get the list, use ${list}`,
    );
}

function getPath({ url }: FastifyRequest): string {
  return url.split('?', 1)[0] ?? '/';
}
