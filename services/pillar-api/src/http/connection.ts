import { randomUUID } from 'node:crypto';
import { type IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { ColonnadeError } from '@colonnade/contracts';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { fromHttpError } from './problem.ts';

/**
 * Requests that Node would answer or drop by itself: those that no route can match, and those that never arrive whole.
 */

/** A path that no route has. */
const NOWHERE = '/nowhere';

/**
 * Requests that Node or the router would answer without running the hooks. They are sent to a path that no route has,
 * so that they are authenticated, rate-limited and recorded like any other.
 */
export type Unrouted = {
  /** What Fastify calls for a path that it cannot decode, or an id that is too long. */
  take(app: FastifyInstance, error: unknown, raw: IncomingMessage, response: ServerResponse): void;
  /** Why there is no route for this one; undefined: it is an ordinary request. */
  reasonOf(request: FastifyRequest): ColonnadeError | undefined;
};

export function createUnrouted(): Unrouted {
  const reasons = new WeakMap<IncomingMessage, ColonnadeError>();
  return {
    take(app, error, raw, response) {
      reasons.set(raw, fromHttpError(error));
      // Where Fastify itself keeps it, see `request.originalUrl`.
      Object.assign(raw, { originalUrl: raw.url, url: NOWHERE });
      app.routing(raw, response);
    },
    reasonOf: ({ raw }) => reasons.get(raw),
  };
}

/** Listens for the requests that Node would otherwise answer or drop by itself. */
export function adoptUnrouted(app: FastifyInstance, unrouted: Unrouted): void {
  // An unknown expectation may be ignored (RFC 9110, 10.1.1).
  app.server.on('checkExpectation', (raw, response) => app.routing(raw, response));
  app.server.on('connect', (raw, stream) => {
    const socket = stream as Socket;
    const response = new ServerResponse(raw);
    response.shouldKeepAlive = false;
    response.assignSocket(socket);
    // Node no longer handles this connection's errors and end.
    socket.on('error', () => socket.destroy());
    response.on('finish', () => socket.destroySoon());
    unrouted.take(app, new ColonnadeError('method_not_allowed', 'pillar-api is not a proxy'), raw, response);
  });
}

/**
 * Node would refuse a request without Host before our hooks see it (RFC 9112, 3.2).
 * @throws ColonnadeError `bad_request`
 */
export function requireHost({ raw, headers }: FastifyRequest): void {
  if (raw.httpVersion !== '1.1' || headers.host !== undefined) return;
  throw new ColonnadeError('bad_request', 'the request has no Host', { field: 'Host' });
}

/** From the head of a request to the end of its body, milliseconds. */
const BODY_MS = 30_000;
/** How long a streamed body may send no byte. */
const SILENCE_MS = 60_000;

/** A client that sends its body slowly, or never, must not keep a connection for ever. */
export function limitArrival(app: FastifyInstance, silenceMs: number = SILENCE_MS): void {
  const timers = new WeakMap<FastifyRequest, NodeJS.Timeout>();
  app.addHook('onRequest', async (request) => {
    if (request.raw.complete) return;
    if (request.routeOptions.config.accepts === undefined) {
      timers.set(request, setTimeout(() => giveUp(request), BODY_MS).unref());
      return;
    }
    request.raw.setTimeout(silenceMs, () => {
      // A paused body waits for its handler, not for the client.
      if (request.raw.isPaused()) request.raw.setTimeout(silenceMs);
      else giveUp(request);
    });
    // The silence counts from the end of such a pause.
    request.raw.on('resume', () => request.raw.complete || request.raw.setTimeout(silenceMs));
    // The handler's own time is not limited here.
    request.raw.once('end', () => request.raw.setTimeout(0));
  });
  app.addHook('preValidation', async (request) => clearTimeout(timers.get(request)));
}

function giveUp({ raw }: FastifyRequest): void {
  if (raw.complete) return;
  // The same answer as Node's own limit gives.
  answerBrokenRequest(Object.assign(new Error(), { code: 'ERR_HTTP_REQUEST_TIMEOUT' }), raw.socket);
  raw.destroy();
}

/** What is not even HTTP: answered by hand in the same shape, and the connection is closed. */
export function answerBrokenRequest(error: Error & { code?: string }, socket: Socket): void {
  if (error.code === 'ECONNRESET' || !socket.writable) return void socket.destroy();
  const [line, detail] =
    error.code === 'HPE_HEADER_OVERFLOW'
      ? ['431 Request Header Fields Too Large', 'the headers are too large']
      : error.code === 'ERR_HTTP_REQUEST_TIMEOUT'
        ? ['408 Request Timeout', 'the request did not arrive in time']
        : ['400 Bad Request', 'this is not well-formed HTTP'];
  const status = Number(line?.slice(0, 3));
  const body = JSON.stringify({
    code: 'bad_request',
    detail,
    instance: `urn:uuid:${randomUUID()}`,
    status,
    title: line?.slice(4),
    type: 'urn:colonnade:error:bad_request',
  });
  const head = `HTTP/1.1 ${line}\r\ncontent-type: application/problem+json\r\ncontent-length: ${Buffer.byteLength(body)}\r\nconnection: close\r\n\r\n`;
  socket.end(head + body);
}
