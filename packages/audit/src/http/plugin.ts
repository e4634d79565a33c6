import { setImmediate } from 'node:timers/promises';
import type { ColonnadeError, ObjectRef } from '@colonnade/contracts';
import type { Value } from '@colonnade/value';
import type { FastifyInstance, FastifyReply, FastifyRequest, RouteOptions } from 'fastify';
import type { z } from 'zod';
import type { AuditRecorder } from '../event/auditor.ts';
import { createAuditBacklog } from '../event/backlog.ts';
import type { AuditOutcome, AuditUser } from '../event/request.ts';
import type { AuditTelemetry } from '../event/telemetry.ts';
import { type ChangedObject, recordChangedObjects } from './changed-objects.ts';
import { describeRequest, type RequestDescription } from './describe-request.ts';
import { maskBodies } from './masked-bodies.ts';
import { maskSearchText } from './masked-query.ts';
import {
  type AuditMode,
  chooseAuditMode,
  createRequestRecorder,
  getClientAuditId,
  getSourceIPs,
  getUserAgent,
  type RequestRecorder,
} from './record.ts';

/** A route's audit options, set in its `config.audit`. */
export type RouteAuditOptions = {
  /** The body schemas. A body without a schema is not recorded, because its secrets cannot be located. */
  request?: z.ZodType;
  response?: z.ZodType;
  /**
   * Set for changes, reveals and reads of the whole estate. Every stage is recorded at Metadata or higher, and the
   * response waits for the final record.
   */
  floor?: boolean;
  /** A rule for `events/publish` can drop the records of a successful request, despite the floor. */
  isPublish?: boolean;
  /**
   * A request with If-None-Match is recorded only once it is answered, and not at all if the answer is 304, which shows
   * nothing. Waiting clients would otherwise fill the log.
   */
  isConditional?: boolean;
  /**
   * The response stays open. ResponseStarted is recorded when it begins, and ResponseComplete when the connection
   * closes.
   */
  longRunning?: boolean;
  /**
   * The handler starts while RequestReceived is being stored, and must await `request.audit.received` before it changes
   * anything. If the record fails, its error replaces the handler's result.
   */
  startsEarly?: boolean;
};

type RequestState = {
  auditID: string;
  record: RequestRecorder | undefined;
  /** Resolves once RequestReceived is stored, and rejects if the request must not be carried out. */
  received?: Promise<void>;
  /** Set for a request that is recorded only if it fails. */
  dropped?: RequestDescription;
  /** Whether the error handler failed too. */
  panicked: boolean;
  /** The outcome to record when a streaming response ends. */
  pending: AuditOutcome | undefined;
  /** The objects that the handler changed besides the request's own. */
  changed: ChangedObject[];
};

declare module 'fastify' {
  interface FastifyRequest {
    audit: RequestState | undefined;
  }
  interface FastifyContextConfig {
    audit?: RouteAuditOptions;
  }
}

export type AuditPluginOptions = {
  auditor: AuditRecorder;
  telemetry: AuditTelemetry;
  /** AUDIT_MODE. If undefined, writes are strict and reads are batched. */
  mode: AuditMode | undefined;
  getUser: (request: FastifyRequest) => AuditUser;
  /** Returns annotations for every record of a request, including those of the objects that it changed. */
  getAnnotations?: (request: FastifyRequest) => Readonly<Record<string, string>>;
  /** Returns the parsed request body. */
  getBody: (request: FastifyRequest) => Value | undefined;
  /**
   * Looks up details of the object that the URL lacks, or returns undefined. Called before the handler runs, or on a
   * 403 that prevents it from running.
   */
  locate?: (request: FastifyRequest, description: RequestDescription) => Promise<ObjectRef | undefined>;
  /** Returns the service's additions to the final record. */
  getOutcome?: (
    request: FastifyRequest,
    reply: FastifyReply,
  ) => Pick<AuditOutcome, 'reason' | 'user' | 'annotations'>;
  /** Selects requests that leave no record at all, such as those from an anonymous caller over the denial limit. */
  isUnrecorded?: (request: FastifyRequest, reply: FastifyReply) => boolean;
  /** Turns a reply into an error response and returns its body. */
  writeError: (reply: FastifyReply, error: ColonnadeError, request: FastifyRequest) => string;
};

/** Register this between authentication and authorization. Disposing it flushes the backlog. */
export type AuditPlugin = AsyncDisposable & {
  register(app: FastifyInstance): void;
  /**
   * Begins the record of a request that was refused before its handler, for a route that reacts to the refusal.
   * @throws ColonnadeError if the request has a floor and cannot be recorded
   */
  begin(request: FastifyRequest, reply: FastifyReply): Promise<void>;
  /** Wraps an error handler, so that the request is recorded as a Panic if the handler itself throws. */
  errorHandler<H extends ErrorHandler>(handler: H): H;
};

type ErrorHandler = (
  this: FastifyInstance,
  error: never,
  request: FastifyRequest,
  reply: FastifyReply,
) => unknown;

/** Records every request, like kube-apiserver's WithAudit, so that handlers don't have to. */
export function createAuditPlugin(options: AuditPluginOptions): AuditPlugin {
  const backlog = createAuditBacklog({ auditor: options.auditor, telemetry: options.telemetry });
  const begin = (request: FastifyRequest, description: RequestDescription, denied: boolean) => {
    const floor = request.routeOptions.config.audit?.floor === true;
    const { verb } = description;
    const mode = chooseAuditMode({ configuredMode: options.mode, verb, floor, denied });
    const span = options.auditor.begin(toAuditRequest(options, request, description, floor));
    // Hold the response until it is recorded, so that a caller cannot see a denial without leaving a record.
    const hold = floor || (denied && mode === 'blocking-strict');
    return createRequestRecorder({ span, backlog, telemetry: options.telemetry, mode, hold });
  };
  const beginOnce = async (request: FastifyRequest, reply: FastifyReply) => {
    const state = getAuditState(request);
    if (state.record !== undefined || isConditionalRequest(request)) return;
    const description = await locate(options, request);
    const isPublish = request.routeOptions.config.audit?.isPublish === true;
    if (isPublish && options.auditor.shouldDropPublish(toAuditRequest(options, request, description, true))) {
      state.dropped = description;
      return;
    }
    state.record = begin(request, description, false);
    finishOnClose(state, state.record, reply);
    state.received = state.record.received();
    // While NATS is known to be down, the record fails at once, and the handler would only wait for a timeout.
    if (request.routeOptions.config.audit?.startsEarly) await Promise.race([state.received, setImmediate()]);
    else await state.received;
  };
  return {
    begin: beginOnce,
    register(app) {
      app.decorateRequest('audit', undefined);
      app.addHook('onRequest', async (request) => {
        getAuditState(request);
      });
      app.addHook('preHandler', beginOnce);
      app.addHook('onRoute', holdEarlyResult);
      app.addHook('onSend', async (request, reply, payload) => {
        const state = getAuditState(request);
        reply.header('audit-id', state.auditID);
        if (state.record === undefined) {
          if (isUnrecorded(options, request, reply)) return payload;
          // Locate the object on a 403, so that a search by name shows who was denied. A caller without a token
          // triggers no lookup.
          const description = reply.statusCode === 403 ? await locate(options, request) : describe(request);
          state.record = begin(request, state.dropped ?? description, isDenied(reply));
        }
        const finishing = finishRecord(options, state.record, request, reply, payload);
        if (state.changed.length === 0) return await finishing;
        const batchRequest = toAuditRequest(options, request, describe(request), true);
        const [finalPayload] = await Promise.all([
          finishing,
          recordChangedObjects(options.auditor, backlog, batchRequest, state.changed.splice(0)),
        ]);
        return finalPayload;
      });
    },
    errorHandler: (handler) => wrapErrorHandler(handler),
    [Symbol.asyncDispose]: () => backlog[Symbol.asyncDispose](),
  };
}

function holdEarlyResult(route: RouteOptions): void {
  if (!route.config?.audit?.startsEarly) return;
  const { handler } = route;
  route.handler = function held(request, reply) {
    return Promise.try(() => handler.call(this, request, reply)).finally(() => request.audit?.received);
  };
}

function getAuditState(request: FastifyRequest): RequestState {
  request.audit ??= {
    auditID: getClientAuditId(request) ?? request.id,
    record: undefined,
    panicked: false,
    pending: undefined,
    changed: [],
  };
  return request.audit;
}

function describe(request: FastifyRequest): RequestDescription {
  return describeRequest({
    method: request.method,
    route: request.is404 ? undefined : request.routeOptions.url,
    params: (request.params ?? {}) as Record<string, string>,
    query: (request.query ?? {}) as Record<string, unknown>,
  });
}

async function locate(options: AuditPluginOptions, request: FastifyRequest): Promise<RequestDescription> {
  const description = describe(request);
  if (options.locate === undefined || description.objectRef === undefined) return description;
  const objectRef = await options.locate(request, description);
  return { ...description, objectRef: objectRef ?? description.objectRef };
}

function toAuditRequest(
  options: AuditPluginOptions,
  request: FastifyRequest,
  { verb, objectRef }: RequestDescription,
  floor: boolean,
) {
  const userAgent = getUserAgent(request);
  return {
    verb,
    // Use the original URL, because the service may have rewritten it.
    requestURI: maskSearchText(request.originalUrl),
    user: options.getUser(request),
    sourceIPs: getSourceIPs(request),
    auditID: getAuditState(request).auditID,
    floor,
    annotations: options.getAnnotations?.(request),
    ...(objectRef === undefined ? {} : { objectRef }),
    ...(userAgent === undefined ? {} : { userAgent }),
  };
}

function isConditionalRequest({ routeOptions, headers }: FastifyRequest): boolean {
  return routeOptions.config.audit?.isConditional === true && headers['if-none-match'] !== undefined;
}

function isUnrecorded(options: AuditPluginOptions, request: FastifyRequest, reply: FastifyReply): boolean {
  if (getAuditState(request).dropped !== undefined && reply.statusCode < 400) return true;
  if (isConditionalRequest(request) && reply.statusCode === 304) return true;
  return options.isUnrecorded?.(request, reply) === true;
}

function isDenied(reply: FastifyReply): boolean {
  return reply.statusCode === 401 || reply.statusCode === 403;
}

/** Finishes the record before the response is sent or, for a streamed response, when the stream ends. */
async function finishRecord(
  options: AuditPluginOptions,
  record: RequestRecorder,
  request: FastifyRequest,
  reply: FastifyReply,
  payload: unknown,
): Promise<unknown> {
  const { longRunning = false, floor = false } = request.routeOptions.config.audit ?? {};
  const state = getAuditState(request);
  const outcome = { code: reply.statusCode, ...options.getOutcome?.(request, reply) };
  if (longRunning) await record.started(outcome);
  if (longRunning || (isStream(payload) && !floor)) {
    state.pending = outcome;
    if (reply.raw.destroyed) finishClosed(state, record, reply);
    return payload;
  }
  const bodies = getMaskedBodies(options, record, request, reply, payload);
  const annotations = { ...outcome.annotations, ...bodies.annotations };
  try {
    await record.finish({ ...outcome, ...bodies, annotations }, { panicked: state.panicked });
    return payload;
  } catch (error) {
    // Destroy the stream, because nothing will read it now and its producer is waiting for it to end.
    if (isStream(payload)) (payload as { destroy?: () => void }).destroy?.();
    return options.writeError(reply, error as ColonnadeError, request);
  }
}

/**
 * Finishes the record after a streamed or hijacked reply, for which no hook runs. If the client disconnects while the
 * handler is still running, the record is finished later.
 */
function finishOnClose(state: RequestState, record: RequestRecorder, reply: FastifyReply): void {
  reply.raw.once('close', () => {
    if (state.pending !== undefined || reply.sent) finishClosed(state, record, reply);
  });
}

function finishClosed(state: RequestState, record: RequestRecorder, reply: FastifyReply): void {
  const outcome = state.pending ?? { code: reply.raw.statusCode };
  const message = reply.raw.writableFinished ? {} : { message: 'the connection was closed early' };
  // Telemetry has already reported the missing record, and it is too late to withhold the response.
  record.finish({ ...outcome, ...message }, { panicked: state.panicked }).catch(() => {});
}

function isStream(payload: unknown): boolean {
  const { pipe, getReader } = (payload ?? {}) as { pipe?: unknown; getReader?: unknown };
  return typeof pipe === 'function' || typeof getReader === 'function';
}

function getMaskedBodies(
  options: AuditPluginOptions,
  { level }: RequestRecorder,
  request: FastifyRequest,
  reply: FastifyReply,
  response: unknown,
) {
  const { request: requestSchema, response: responseSchema } = request.routeOptions.config.audit ?? {};
  const body = options.getBody(request);
  return maskBodies({
    level,
    status: reply.statusCode,
    request: body,
    hasRequest: request.body !== undefined && request.body !== null,
    response,
    requestSchema,
    responseSchema,
  });
}

function wrapErrorHandler<H extends ErrorHandler>(handler: H): H {
  const markPanicAndThrow = (request: FastifyRequest, error: unknown): never => {
    getAuditState(request).panicked = true;
    throw error;
  };
  return function guarded(this: FastifyInstance, error, request, reply) {
    try {
      const result = handler.call(this, error, request, reply);
      return result instanceof Promise ? result.catch((error) => markPanicAndThrow(request, error)) : result;
    } catch (error) {
      return markPanicAndThrow(request, error);
    }
  } as H;
}
