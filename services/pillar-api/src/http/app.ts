import { randomUUID } from 'node:crypto';
import type { AuditPlugin } from '@colonnade/audit';
import {
  BULK_MEDIA_TYPES,
  type CallContext,
  ColonnadeError,
  EMERGENCY_ANNOTATION,
  type ErrorCode,
  HOST_KEY_PATTERN,
  LIMITS,
  listTeamGrantsWith,
  type OperationPermissionScope,
  type OperationServiceAccess,
  type OperationTeamAccess,
  type Permission,
  PROPOSAL_ANNOTATION,
  startCall,
  type WriteOutcome,
  zProposalView,
} from '@colonnade/contracts';
import type { OpsRoute } from '@colonnade/service-kit';
import type { RateLimiter } from '@colonnade/service-kit/rate-limiter';
import { type FastifyInstance, type FastifyReply, type FastifyRequest, fastify } from 'fastify';
import {
  type AuthenticationDeps,
  authenticate,
  authenticateCookie,
  dropTeamRoles,
  type Principal,
} from '../auth/authenticate.ts';
import { admitService } from '../auth/calling-service.ts';
import { readConsoleCookie } from '../auth/console-cookie.ts';
import { createBeyondTeamError, createInventoryOnlyError, requirePermission } from '../auth/rights.ts';
import { findWatcher } from '../auth/watcher.ts';
import { collectAnnotations } from '../estate/audit-annotations.ts';
import { collectAuditChanges } from '../estate/audit-changes.ts';
import { Waiting } from '../estate/pipeline-types.ts';
import type { Telemetry } from '../telemetry.ts';
import { initAuditAnnotations } from './audit.ts';
import { isUncompressedUtf8Body, parseBody } from './body.ts';
import {
  createUnroutedHandler,
  enforceBodyTimeouts,
  listenForUnrouted,
  rejectMalformedRequest,
  requireHost,
} from './connection.ts';
import { registerRouteWithParser } from './custom-parser.ts';
import { type DenialLimit, limitDenials } from './denials.ts';
import { getHostRateKey } from './host-rate-keys.ts';
import { createEventsOnlyServerError, createNoRouteError, rejectIfEmptyId } from './no-route.ts';
import { isOAuthRequest, readOAuthKey, toOAuthResponse } from './oauth.ts';
import { addWriteOutcomeToResponse } from './outcome.ts';
import { fromHttpError, HTTP_PROBLEMS, writeProblem } from './problem.ts';
import { enforceRateLimit } from './rate-limit.ts';
import { type OnRefused, runRefusalHandler } from './refusal.ts';
import { type OpenRoute, type Route, writeResponse } from './route.ts';
import { acceptStreams } from './streamed-route.ts';
import { traceRequests } from './trace.ts';

declare module 'fastify' {
  interface FastifyRequest {
    principal: Principal | undefined;
    denial: ColonnadeError | undefined;
    call: CallContext;
    startedMs: number;
    /** The error code of the response, if the request failed. */
    problemCode: ErrorCode | undefined;
    problemReason: string | undefined;
    /** The bytes of a body that could not be parsed. */
    unparsedBody: Buffer | undefined;
    outcome: WriteOutcome | undefined;
  }
  interface FastifyContextConfig {
    /** If no permission is set, every caller is denied. */
    permission?: Permission | 'anonymous';
    /** If no scope is set, the caller needs the permission for the whole estate. */
    scope?: OperationPermissionScope;
    /** If this is not set, team roles don't count. */
    team?: OperationTeamAccess;
    service?: OperationServiceAccess | undefined;
    /** The media types accepted for a streamed body. */
    accepts?: readonly string[] | undefined;
    rates?: RateLimiter | undefined;
    sizeHint?: string | undefined;
    onRefused?: OnRefused | undefined;
  }
}

export type AppOptions = {
  authenticator: AuthenticationDeps;
  /** The contents of HEALTH_TOKEN_FILE. */
  healthToken?: string | undefined;
  /** The `url` in SIGN_IN_FILE. */
  publicUrl: string | undefined;
  routes: readonly (Route | OpenRoute)[];
  /** Set for the `events` role, which lacks most routes. */
  isForEvents?: boolean;
  /** The liveness, readiness and metrics routes. */
  opsRoutes: readonly OpsRoute[];
  metricsAnonymous: boolean;
  rates: RateLimiter;
  denials: DenialLimit;
  audit: AuditPlugin;
  /** Proxies whose X-Forwarded-For header is trusted. */
  trustedProxies: string | undefined;
  telemetry: Telemetry;
  requestBudgetMs: number;
};

/** Creates the HTTP server. Parsing, error handling and access control each happen in one place. */
export function createApp(options: AppOptions): FastifyInstance {
  const unrouted = createUnroutedHandler();
  const app: FastifyInstance = fastify({
    logger: false,
    genReqId: () => randomUUID(),
    bodyLimit: LIMITS.httpBodyBytes,
    exposeHeadRoutes: true,
    return503OnClosing: false,
    forceCloseConnections: 'idle',
    // A streamed body may take any amount of time as long as data keeps arriving. See enforceBodyTimeouts.
    requestTimeout: 0,
    trustProxy: options.trustedProxies ?? false,
    routerOptions: { maxParamLength: 1024 },
    http: { maxHeaderSize: 16 * 1024, headersTimeout: 10_000, requireHostHeader: false },
    frameworkErrors: (error, request, reply) => unrouted.reroute(app, error, request.raw, reply.raw),
    clientErrorHandler: rejectMalformedRequest,
  });
  listenForUnrouted(app, unrouted);
  acceptJsonOnly(app);
  acceptStreams(app, Object.values(BULK_MEDIA_TYPES));
  addHooks(app, options);
  const toNoRouteError = (request: FastifyRequest, reply: FastifyReply) =>
    createNoRouteError(
      app,
      unrouted.getReason(request) ?? (options.isForEvents ? createEventsOnlyServerError() : undefined),
      request,
      reply,
    );
  app.setErrorHandler(
    options.audit.errorHandler((error, request, reply) => {
      const failure = isUnroutedMethodError(error, request) ? toNoRouteError(request, reply) : error;
      const pendingError = runRefusalHandler(options.audit, failure, request, reply);
      if (pendingError === undefined) return respondWithError(options, failure, request, reply);
      return pendingError.then((finalError) => respondWithError(options, finalError, request, reply));
    }),
  );
  app.setNotFoundHandler((request, reply) => {
    throw toNoRouteError(request, reply);
  });
  for (const route of options.routes) {
    if ('runOpen' in route) registerOpenRoute(app, route);
    else registerRouteWithParser(app, route.parse, (scope) => registerRoute(scope, route));
  }
  for (const route of options.opsRoutes) registerOpsRoute(app, route, options.metricsAnonymous);
  return app;
}

/**
 * The hooks run in this order: authenticate, start the audit record, authorize. The record is completed before the
 * response is sent.
 */
function addHooks(app: FastifyInstance, options: AppOptions): void {
  app.decorateRequest('principal', undefined);
  app.decorateRequest('denial', undefined);
  app.decorateRequest('startedMs', 0);
  app.decorateRequest('problemCode', undefined);
  app.decorateRequest('problemReason', undefined);
  app.decorateRequest('unparsedBody', undefined);
  app.decorateRequest('outcome', undefined);
  traceRequests(
    app,
    options.opsRoutes.map(({ path }) => path),
  );
  enforceBodyTimeouts(app);
  app.addHook('onRequest', (request) => identifyCaller(options, request));
  // Rate-limit before the audit record starts. Otherwise, requests over the limit could fill the audit stream.
  app.addHook('onRequest', async (request, reply) => countRequest(options, request, reply));
  options.audit.register(app);
  app.addHook('onRequest', async (request) => {
    authorize(request);
    requireHost(request);
  });
  let closing = false;
  app.addHook('preClose', async () => {
    closing = true;
  });
  app.addHook('onSend', async (request, reply, payload) => {
    // Clients may cache public keys, and nothing else.
    if (!reply.hasHeader('cache-control')) reply.header('cache-control', 'no-store');
    reply.header('x-content-type-options', 'nosniff');
    // A kept-alive connection would delay the shutdown until the client closes it.
    if (closing) reply.header('connection', 'close');
    return toOAuthResponse(request, reply, addWriteOutcomeToResponse(request, reply, payload));
  });
  app.addHook('onResponse', async (request, reply) => {
    const { method, id, routeOptions, startedMs } = request;
    const durationMs = performance.now() - startedMs;
    options.telemetry.requestAnswered({
      method,
      route: routeOptions.url ?? 'none',
      status: reply.statusCode,
      durationMs,
      requestId: id,
    });
  });
}

function countRequest(options: AppOptions, request: FastifyRequest, reply: FastifyReply): void {
  const { permission, rates: routeRates } = request.routeOptions.config;
  if (permission === 'anonymous' && routeRates !== undefined) enforceRateLimit(routeRates, request.ip, reply);
  if (request.principal === undefined) return;
  const { workload, rateKey } = request.principal;
  const rates = routeRates ?? options.rates;
  const key = workload?.kind === 'enrolment' ? getHostRateKey(rates, workload.token, request.ip) : rateKey;
  enforceRateLimit(rates, key, reply);
}

function acceptJsonOnly(app: FastifyInstance): void {
  app.removeAllContentTypeParsers();
  app.addContentTypeParser(
    'application/json',
    { parseAs: 'buffer' },
    async (request: FastifyRequest, body: Buffer) => {
      const { 'content-type': type, 'content-encoding': encoding } = request.headers;
      if (request.routeOptions.config.onRefused !== undefined) request.unparsedBody = body;
      if (!isUncompressedUtf8Body(type, encoding)) {
        throw new ColonnadeError(
          'unsupported_media_type',
          'the body must be application/json in UTF-8, not compressed',
        );
      }
      return parseBody(body);
    },
  );
}

async function identifyCaller(options: AppOptions, request: FastifyRequest): Promise<void> {
  request.startedMs = performance.now();
  request.call = startCall(options.requestBudgetMs);
  if (request.routeOptions.config.permission === 'anonymous') return;
  try {
    request.principal = await authenticateRequest(options, request);
  } catch (error) {
    request.denial = fromHttpError(error);
  }
}

/** A token in a header takes precedence over the console's cookie. */
async function authenticateRequest(
  { authenticator, publicUrl, healthToken }: AppOptions,
  request: FastifyRequest,
): Promise<Principal> {
  const { headers } = request;
  if (isOAuthRequest(request))
    return authenticate(
      authenticator,
      { authorization: `Bearer ${await readOAuthKey(request)}` },
      Date.now(),
    );
  const watcher = healthToken && findWatcher(request, healthToken, authenticator.store);
  if (watcher) return watcher;
  const hasToken = headers.authorization !== undefined || headers['x-colonnade-token'] !== undefined;
  const cookieToken = hasToken ? undefined : readConsoleCookie(request, publicUrl)?.token;
  if (cookieToken !== undefined) return authenticateCookie(authenticator, cookieToken, Date.now());
  return authenticate(authenticator, headers, Date.now());
}

/**
 * Denies by default: a route without a permission is closed. Only authenticated callers learn that a path is unknown.
 */
function authorize(request: FastifyRequest): void {
  const { permission, scope = 'estate', team = 'never', service } = request.routeOptions.config;
  if (permission === 'anonymous') return;
  if (request.denial !== undefined) throw request.denial;
  if (request.principal === undefined) throw new ColonnadeError('unauthorized', 'no API token');
  const { workload } = request.principal;
  if (workload?.kind === 'enrolment' && permission !== 'identity:enrol')
    throw new ColonnadeError(
      'unauthorized',
      HOST_KEY_PATTERN.test(workload.token)
        ? 'this is the key of a service or host. Exchange it for a token with POST /identity/token, and send that token with each request'
        : 'a one-time token is valid only for POST /identity/enrol',
    );
  if (request.is404) return;
  if (permission === undefined) throw new ColonnadeError('forbidden', 'nobody may use this route');
  if (admitService(request.principal, service, request.params)) return;
  const isTeamPermission = listTeamGrantsWith(request.principal.access, permission).length > 0;
  if (isTeamPermission && team !== 'never') return;
  if (team === 'never') request.principal = dropTeamRoles(request.principal);
  const { permissions, access } = request.principal;
  const grantedPermissions = scope === 'estate' ? access.estateWide : permissions;
  if (access.inventoriesOf !== undefined && !grantedPermissions.has(permission))
    throw createInventoryOnlyError(access.inventoriesOf);
  if (isTeamPermission && !grantedPermissions.has(permission)) throw createBeyondTeamError(permission);
  const hint = 'the caller has it only within a scope, not for the whole estate';
  requirePermission(grantedPermissions, permission, permissions.has(permission) ? hint : undefined);
}

function registerRoute(
  app: FastifyInstance,
  { operation, audit, rates, sizeHint, onRefused, run }: Route,
): void {
  const { method, path: url, permission, scope, team, service, accepts } = operation;
  app.route({
    method,
    url,
    config: { permission, scope, team, service, audit, accepts, rates, sizeHint, onRefused },
    handler: async (request, reply) => {
      const { principal, call } = requireCaller(request);
      rejectIfEmptyId(request);
      const handle = () =>
        run(request, reply, principal, call).catch((error) => respondWithProposal(reply, error));
      const annotations = initAuditAnnotations(request);
      const response = await collectAnnotations(annotations, () =>
        collectAuditChanges(operation, request.audit?.changed, handle),
      );
      const emergency = annotations[EMERGENCY_ANNOTATION] && annotations[PROPOSAL_ANNOTATION];
      if (emergency) reply.header('colonnade-emergency', emergency);
      return response;
    },
  });
}

/** Responds with 202 if the write became a proposal, and rethrows any other error. */
function respondWithProposal(reply: FastifyReply, error: unknown): string {
  if (!(error instanceof Waiting)) throw error;
  const body = error.proposal;
  return writeResponse(reply, zProposalView, { status: 202, body, location: `/proposals/${body.id}` });
}

function registerOpenRoute(app: FastifyInstance, { operation, audit, rates, runOpen }: OpenRoute): void {
  const { method, path: url, permission, scope } = operation;
  app.route({
    method,
    url,
    config: { permission, scope, audit, rates },
    handler: (request, reply) => runOpen(request, reply, getAuditedCall(request)),
  });
}

/**
 * Returns the request's caller and a call context that identifies the caller to other services.
 * @throws ColonnadeError `unauthorized`
 */
export function requireCaller(request: FastifyRequest): { principal: Principal; call: CallContext } {
  const { principal } = request;
  if (principal === undefined) throw new ColonnadeError('unauthorized', 'no API token');
  return { principal, call: { ...getAuditedCall(request), user: principal.sub } };
}

function getAuditedCall({ call, audit }: FastifyRequest): CallContext {
  return audit === undefined ? call : { ...call, auditID: audit.auditID };
}

function registerOpsRoute(app: FastifyInstance, route: OpsRoute, metricsAnonymous: boolean): void {
  const isPublic = route.path !== '/metrics' || metricsAnonymous;
  app.route({
    method: 'GET',
    url: route.path,
    config: { permission: isPublic ? 'anonymous' : 'metrics:read', scope: 'none' },
    handler: async (_request, reply) => {
      const response = await route.respond();
      reply
        .code(response.status)
        .header('content-type', response.contentType)
        .headers(response.headers ?? {});
      return response.body;
    },
  });
}

/** Whether Fastify refused the body of a method that has no route here, such as a QUERY without a body. */
function isUnroutedMethodError(error: unknown, { is404 }: FastifyRequest): boolean {
  if ((error as { code?: unknown } | null)?.code === 'FST_ERR_ROUTE_MISSING_CONTENT_TYPE') return true;
  return is404 && fromHttpError(error).code === 'unsupported_media_type';
}

/** Sets up the problem response for an error, and returns its body. */
function respondWithError(
  { denials, telemetry }: AppOptions,
  cause: unknown,
  request: FastifyRequest,
  reply: FastifyReply,
): string {
  const error = limitDenials(
    denials,
    telemetry,
    fromHttpError(cause, request.routeOptions.config.sizeHint),
    request,
    reply,
  );
  request.problemCode = error.code;
  request.problemReason = error.reason;
  if (HTTP_PROBLEMS[error.code].status >= 500) {
    const message = `${request.method} ${request.routeOptions.url ?? 'none'}: ${error.message}`;
    telemetry.serverError(new ColonnadeError(error.code, message, { cause: error }));
  }
  if (error.code === 'internal') telemetry.requestFailed({ requestId: request.id, error: cause });
  return writeProblem(reply, error, request.id);
}
