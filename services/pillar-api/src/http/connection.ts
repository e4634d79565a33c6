import { randomUUID } from 'node:crypto';
import { type IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { ColonnadeError } from '@colonnade/contracts';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { fromHttpError } from './problem.ts';

/** What Node would answer itself, or with the end of the connection: requests that no route can have, or that never come whole. */

/** A path that no route has. */
const NOWHERE = '/nowhere';

/**
 * Requests that Node or the router would answer past all hooks. They are sent through them like any other, to a path that
 * no route has, so whoever made them is authenticated, held to his rate and put on record first.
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

/** What Node answers itself, or with the end of the connection, unless somebody listens. */
export function adoptUnrouted(app: FastifyInstance, unrouted: Unrouted): void {
  // An expectation that nobody knows may be left unmet (RFC 9110, 10.1.1).
  app.server.on('checkExpectation', (raw, response) => app.routing(raw, response));
  app.server.on('connect', (raw, stream) => {
    const socket = stream as Socket;
    const response = new ServerResponse(raw);
    response.shouldKeepAlive = false;
    response.assignSocket(socket);
    // Node has let go of this connection, its errors and its end included.
    socket.on('error', () => socket.destroy());
    response.on('finish', () => socket.destroySoon());
    unrouted.take(app, new ColonnadeError('method_not_allowed', 'pillar-api is not a proxy'), raw, response);
  });
}

/** Node would refuse it before anybody sees it (RFC 9112, 3.2). @throws ColonnadeError `bad_request` */
export function requireHost({ raw, headers }: FastifyRequest): void {
  if (raw.httpVersion !== '1.1' || headers.host !== undefined) return;
  throw new ColonnadeError('bad_request', 'the request has no Host', { field: 'Host' });
}

/** From the head of a request to the end of its body, milliseconds. */
const BODY_MS = 30_000;
/** Of a body that is read as it arrives, however long it is: without a byte. */
const SILENCE_MS = 60_000;

/** Whoever sends a body slowly, or never, must not keep a connection for ever. */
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
    // What the handler then needs is its own time.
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
