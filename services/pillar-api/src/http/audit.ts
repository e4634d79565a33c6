import {
  type AuditMode,
  type Auditor,
  type AuditPlugin,
  type AuditRecorder,
  type AuditTelemetry,
  buildPillarObjectRef,
  createAuditPlugin,
  getEventRefFromBody,
  getExplainRefFromBody,
  getPillarRefFromBody,
} from '@colonnade/audit';
import {
  buildIdentityAnnotations,
  clipText,
  DRY_RUN_ANNOTATION,
  describeRole,
  ERROR_REASON_ANNOTATION,
  minionEnv,
  type ObjectRef,
  type PillarCreate,
  PROPOSAL_ANNOTATION,
  RESULT_ANNOTATION,
  SIGN_IN_ID_ANNOTATION,
  TOKEN_ID_ANNOTATION,
  zPlainEnv,
} from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import type { FastifyReply, FastifyRequest } from 'fastify';
import type { TokenDraft } from '../auth/api-token.ts';
import type { Principal } from '../auth/authenticate.ts';
import { TokenRefusal } from '../auth/token-refusal.ts';
import { getAuditGroup } from '../auth/workload.ts';
import { parseReasonHeader } from '../estate/audit-annotations.ts';
import { buildScopeAnnotations } from '../estate/audit-changes.ts';
import { isForced } from './actor.ts';
import type { ParsedBody } from './body.ts';
import type { SuppressedDenials } from './denials.ts';
import { HTTP_PROBLEMS, writeProblem } from './problem.ts';

/** The number of sources listed in the summary record of suppressed denials, busiest first. */
const MAX_LISTED_SOURCES = 10;
const MAX_ANNOTATION_CHARS = 2000;
const ANONYMOUS = { username: 'system:anonymous', groups: ['system:unauthenticated'] };
/** For requests that address a pillar by pid: the pillar's pillarenv before the request ran. */
const pillarenvs = new WeakMap<FastifyRequest, string>();
const annotationsByRequest = new WeakMap<FastifyRequest, Record<string, string>>();
const newSignIns = new WeakMap<FastifyRequest, TokenDraft>();

/** Names the user in the record of a request that began without a token and signed them in. */
export function attributeToSignIn(request: FastifyRequest, signIn: TokenDraft): void {
  newSignIns.set(request, signIn);
}

/**
 * Initializes a request's audit annotations with its reason. The handler may add more.
 * @throws ColonnadeError `bad_request`
 */
export function initAuditAnnotations(request: FastifyRequest): Record<string, string> {
  const annotations = parseReasonHeader(request.headers['colonnade-reason']);
  annotationsByRequest.set(request, annotations);
  return annotations;
}

/** Records every request according to the audit policy. This file adds the parts that are specific to pillar-api. */
export function createApiAuditPlugin(deps: {
  auditor: AuditRecorder;
  auditTelemetry: AuditTelemetry;
  mode: AuditMode | undefined;
  store: Pick<EstateStore, 'getPillar' | 'getVersion'>;
}): AuditPlugin {
  const { auditor, auditTelemetry, mode, store } = deps;
  return createAuditPlugin({
    auditor,
    telemetry: auditTelemetry,
    mode,
    getUser: ({ principal }) =>
      principal === undefined ? ANONYMOUS : { username: principal.sub, groups: getGroups(principal) },
    getAnnotations: buildTokenAnnotations,
    getBody: (request) => (request.body as ParsedBody | undefined)?.tree,
    locate: (request, { objectRef }) => locatePillar(store, request, objectRef),
    getOutcome: describeOutcome,
    // A full audit stream blocks all changes, so denials must not fill it. A single record summarizes them instead.
    isUnrecorded: ({ problemCode }) => problemCode === 'rate_limited',
    writeError: (reply, error, request) => writeProblem(reply, error, request.id),
  });
}

function buildTokenAnnotations({ principal, denial }: FastifyRequest): Record<string, string> {
  const enrollment = principal?.workload?.kind === 'identity' ? principal.workload.identity.sid : undefined;
  const { tokenId, signInId } =
    denial instanceof TokenRefusal
      ? denial
      : { tokenId: principal?.tokenId ?? enrollment, signInId: principal?.signIn?.id };
  return {
    ...(tokenId !== undefined && { [TOKEN_ID_ANNOTATION]: tokenId }),
    ...(signInId !== undefined && signInId !== tokenId && { [SIGN_IN_ID_ANNOTATION]: signInId }),
  };
}

function toAuditUser({ sub, roles, scopedRoles, teamRoles = [] }: TokenDraft) {
  const narrowRoles = [...scopedRoles, ...teamRoles].map(({ role }) => role);
  return { username: sub, groups: [...new Set([...roles, ...narrowRoles])] };
}

/** Records what a sign-in may do and why, because its record in the store is removed when it expires. */
function buildSignInAnnotations(signIn: TokenDraft): Record<string, string> {
  const { roles, scopedRoles, teamRoles = [], groups } = signIn;
  const phrases = [...roles, ...[...scopedRoles, ...teamRoles].map(describeRole)];
  return {
    ...(phrases.length > 0 && {
      'colonnade/roles': clipText(phrases.join('; '), MAX_ANNOTATION_CHARS).toWellFormed(),
    }),
    ...(groups && { 'colonnade/groups': clipText(groups.join('; '), MAX_ANNOTATION_CHARS).toWellFormed() }),
  };
}

function getGroups({ workload, roles }: Principal): readonly string[] {
  return workload === undefined ? roles : [getAuditGroup(workload)];
}

/**
 * Writes one record that summarizes a minute's suppressed denials.
 * @throws ColonnadeError `bus_unavailable`
 */
export async function recordSuppressedDenials(
  auditor: Auditor,
  service: string,
  suppressed: SuppressedDenials,
): Promise<void> {
  const topSources = [...suppressed.sources].sort(([, a], [, b]) => b - a).slice(0, MAX_LISTED_SOURCES);
  const span = auditor.begin({ verb: 'suppress', requestURI: '*', user: { username: service, groups: [] } });
  await span.complete({
    code: HTTP_PROBLEMS.rate_limited.status,
    reason: 'rate_limited',
    annotations: {
      'colonnade/decision': 'forbid',
      'colonnade/suppressed': String(suppressed.total),
      'colonnade/sources': topSources.map(([source, count]) => `${source}=${count}`).join(' '),
    },
  });
}

/** Audit policies match a pillar by target and name, but the URL has only its pid, if that. */
async function locatePillar(
  store: Pick<EstateStore, 'getPillar' | 'getVersion'>,
  request: FastifyRequest,
  ref: ObjectRef | undefined,
): Promise<ObjectRef | undefined> {
  const body = (request.body as ParsedBody | undefined)?.tree;
  if (ref?.subresource === 'explain' && ref.name === undefined) return getExplainRefFromBody(body);
  if (ref?.resource === 'events') return getEventRefFromBody(body, getCallerService(request));
  if (ref?.resource !== 'pillars') return undefined;
  if (ref.uid === undefined) return getPillarRefFromBody(body, ref.subresource);
  // Ignore store errors here: the handler makes the same query and reports them to the client.
  let pillar = await store.getPillar(ref.uid).catch(() => undefined);
  // A deleted minion's generated values can still be revealed.
  if (ref.subresource === 'reveal' || ref.subresource === 'exposure')
    pillar ??= await store.getVersion(ref.uid).catch(() => undefined);
  if (pillar === undefined) return undefined;
  pillarenvs.set(request, pillar.pillarenv);
  return buildPillarObjectRef(pillar, ref.subresource);
}

/**
 * Returns the environment of the minion or root pillar that the request tried to create. The body is known to be valid
 * only if the request succeeded.
 */
function getCreatedEnv({ routeOptions, body }: FastifyRequest, reply: FastifyReply): string | undefined {
  if (routeOptions.url !== '/pillars') return undefined;
  const pillar = (body as ParsedBody | undefined)?.tree as PillarCreate | null | undefined;
  if (pillar?.tgt_type === 'root') return zPlainEnv.safeParse(pillar.env).data;
  if (pillar?.tgt_type !== 'minion' || reply.statusCode >= 400) return undefined;
  return minionEnv(pillar.minion_id ?? pillar.tgt_id ?? '', pillar.master ?? '');
}

export function getCallerService({ principal }: FastifyRequest): string | undefined {
  const identity = principal?.workload?.kind === 'identity' ? principal.workload.identity : undefined;
  return identity?.workload.kind === 'service' ? identity.workload.service : undefined;
}

function describeOutcome(request: FastifyRequest, reply: FastifyReply) {
  const denied = reply.statusCode === 401 || reply.statusCode === 403;
  const location = reply.getHeader('location');
  const signIn = newSignIns.get(request);
  return {
    ...(signIn && { user: toAuditUser(signIn) }),
    ...(request.problemCode === undefined ? {} : { reason: request.problemCode }),
    annotations: {
      'colonnade/decision': denied ? 'forbid' : 'allow',
      ...buildIdentityAnnotations(request.principal ?? signIn ?? {}),
      ...(signIn && buildSignInAnnotations(signIn)),
      ...annotationsByRequest.get(request),
      ...(reply.statusCode === 202 && annotationsByRequest.get(request)?.[PROPOSAL_ANNOTATION]
        ? { [RESULT_ANNOTATION]: 'proposed' }
        : {}),
      ...buildScopeAnnotations(pillarenvs.get(request) ?? getCreatedEnv(request, reply)).annotations,
      ...(request.problemReason === undefined ? {} : { [ERROR_REASON_ANNOTATION]: request.problemReason }),
      ...(isDryRun(request, reply) ? { [DRY_RUN_ANNOTATION]: 'true' } : {}),
      ...(isForced(request) ? { 'colonnade/forced': 'true' } : {}),
      ...(request.problemCode === 'bad_request' && request.raw.socket?.destroyed
        ? { 'colonnade/aborted': 'true' }
        : {}),
      ...(typeof location === 'string' ? { 'colonnade/location': location } : {}),
    },
  };
}

/**
 * Whether the request was a dry run. Only successful requests count, because operations without dry runs reject the
 * `dry_run` field.
 */
function isDryRun({ query, body }: FastifyRequest, reply: FastifyReply): boolean {
  const getDryRunFlag = (fields: unknown) => (fields as { dry_run?: unknown } | null | undefined)?.dry_run;
  const isRequested =
    getDryRunFlag(query) === 'true' || getDryRunFlag((body as ParsedBody | undefined)?.tree) === true;
  return isRequested && reply.statusCode < 400;
}
