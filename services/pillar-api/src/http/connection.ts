import { randomUUID } from 'node:crypto';
import { type IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { ColonnadeError } from '@colonnade/contracts';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { fromHttpError } from './problem.ts';

/**
 * Handles requests that Node would otherwise answer or drop by itself: those that no route can match, and those that
 * never arrive in full.
 */

/** A path that matches no route. */
const UNMATCHED_PATH = '/nowhere';

/**
 * Requests that Node or the router would answer without running the hooks. They are rerouted to a path that matches no
 * route, so that they are authenticated, rate-limited and audited like any other.
 */
export type UnroutedHandler = {
  /** Fastify calls this when it cannot decode a path or an ID is too long. */
  reroute(app: FastifyInstance, error: unknown, raw: IncomingMessage, response: ServerResponse): void;
  /** Returns the reason that a request was rerouted, or undefined for an ordinary request. */
  getReason(request: FastifyRequest): ColonnadeError | undefined;
};

export function createUnroutedHandler(): UnroutedHandler {
  const reasons = new WeakMap<IncomingMessage, ColonnadeError>();
  return {
    reroute(app, error, raw, response) {
      reasons.set(raw, fromHttpError(error));
      // Save the original URL where Fastify's `request.originalUrl` looks for it.
      Object.assign(raw, { originalUrl: raw.url, url: UNMATCHED_PATH });
      app.routing(raw, response);
    },
    getReason: ({ raw }) => reasons.get(raw),
  };
}

/** Listens for the requests that Node would otherwise answer or drop by itself. */
export function listenForUnrouted(app: FastifyInstance, unrouted: UnroutedHandler): void {
  // An unknown expectation may be ignored (RFC 9110, 10.1.1).
  app.server.on('checkExpectation', (raw, response) => app.routing(raw, response));
  app.server.on('connect', (raw, stream) => {
    const socket = stream as Socket;
    const response = new ServerResponse(raw);
    response.shouldKeepAlive = false;
    response.assignSocket(socket);
    // Node no longer handles errors on this connection, and will not close it.
    socket.on('error', () => socket.destroy());
    response.on('finish', () => socket.destroySoon());
    unrouted.reroute(
      app,
      new ColonnadeError('method_not_allowed', 'pillar-api is not a proxy'),
      raw,
      response,
    );
  });
}

/**
 * Node would refuse a request without Host before our hooks see it (RFC 9112, 3.2).
 * @throws ColonnadeError `bad_request`
 */
export function requireHost({ raw, headers }: FastifyRequest): void {
  if (raw.httpVersion !== '1.1' || headers.host !== undefined) return;
  throw new ColonnadeError('bad_request', 'the request has no Host header', { field: 'Host' });
}

/** The time allowed between a request's headers and the end of its body. */
const BODY_TIMEOUT_MS = 30_000;
/** How long a streamed body may be idle. */
const IDLE_TIMEOUT_MS = 60_000;

/** Stops a client that sends its body slowly, or never, from holding a connection forever. */
export function enforceBodyTimeouts(app: FastifyInstance, idleTimeoutMs: number = IDLE_TIMEOUT_MS): void {
  const timers = new WeakMap<FastifyRequest, NodeJS.Timeout>();
  app.addHook('onRequest', async (request) => {
    if (request.raw.complete) return;
    if (request.routeOptions.config.accepts === undefined) {
      timers.set(request, setTimeout(() => timeOutRequest(request), BODY_TIMEOUT_MS).unref());
      return;
    }
    request.raw.setTimeout(idleTimeoutMs, () => {
      // A paused body is waiting for the handler, so the client is not to blame.
      if (request.raw.isPaused()) request.raw.setTimeout(idleTimeoutMs);
      else timeOutRequest(request);
    });
    // Restart the idle timer when the body resumes.
    request.raw.on('resume', () => request.raw.complete || request.raw.setTimeout(idleTimeoutMs));
    // Do not limit the time that the handler itself takes.
    request.raw.once('end', () => request.raw.setTimeout(0));
  });
  app.addHook('preValidation', async (request) => clearTimeout(timers.get(request)));
}

function timeOutRequest({ raw }: FastifyRequest): void {
  if (raw.complete) return;
  // Send the same response as Node's own request timeout.
  rejectMalformedRequest(Object.assign(new Error(), { code: 'ERR_HTTP_REQUEST_TIMEOUT' }), raw.socket);
  raw.destroy();
}

/**
 * Responds to malformed or incomplete HTTP by writing a problem document directly to the socket, then closes the
 * connection.
 */
export function rejectMalformedRequest(error: Error & { code?: string }, socket: Socket): void {
  if (error.code === 'ECONNRESET' || !socket.writable) return void socket.destroy();
  const { status, title, detail } = classifyClientError(error.code);
  const body = JSON.stringify({
    code: 'bad_request',
    detail,
    instance: `urn:uuid:${randomUUID()}`,
    status,
    title,
    type: 'urn:colonnade:error:bad_request',
  });
  const head = `HTTP/1.1 ${status} ${title}\r\ncontent-type: application/problem+json\r\ncontent-length: ${Buffer.byteLength(body)}\r\nconnection: close\r\n\r\n`;
  socket.end(head + body);
}

function classifyClientError(code: string | undefined): { status: number; title: string; detail: string } {
  if (code === 'HPE_HEADER_OVERFLOW')
    return { status: 431, title: 'Request Header Fields Too Large', detail: 'the headers are too large' };
  if (code === 'ERR_HTTP_REQUEST_TIMEOUT')
    return { status: 408, title: 'Request Timeout', detail: 'the request did not arrive in time' };
  return { status: 400, title: 'Bad Request', detail: 'this is not well-formed HTTP' };
}
