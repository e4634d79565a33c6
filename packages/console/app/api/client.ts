import {
  type HttpRequest,
  type OperationByName,
  type OperationRequest,
  toHttpRequest,
} from '@colonnade/api-client/operations';
import type {
  ErrorDetails,
  ErrorReason,
  OperationName,
  Permission,
  ProblemDocument,
} from '@colonnade/contracts';
import { parseValue, stringifyOrdered, type Value } from '@colonnade/value/json';
import { signal } from '@preact/signals';
import type { z } from 'zod';
import { watchResponse } from './connection.ts';
import { getDeadlineMs, isAction } from './operation-traits.ts';
import { beginWrite, forgetUnconfirmedWrites } from './write-ids.ts';

/** A response in which the API's own integers, such as counts, have been converted to numbers. */
export type ApiResponse<N extends OperationName> = z.output<OperationByName<N>['answer']>;
export type ListItem<N extends OperationName> = ApiResponse<N> extends { items: (infer T)[] } ? T : never;

/** A failed request. The status is 0 if there was no response. */
export class ApiError extends Error {
  readonly status: number;
  readonly requestId: string | undefined;
  readonly field: string | undefined;
  readonly code: ProblemDocument['code'] | undefined;
  readonly reason: string | undefined;
  readonly details: ProblemDocument['details'];

  constructor(status: number, message: string, problem: Partial<ProblemDocument> = {}) {
    super(message);
    this.status = status;
    this.requestId = problem.instance?.replace('urn:uuid:', '');
    this.field = problem.field;
    this.code = problem.code;
    this.reason = problem.reason;
    this.details = problem.details;
  }
}

/** Returns the error's details if it is an ApiError with the given reason. */
export function getErrorDetails<R extends ErrorReason>(
  error: unknown,
  reason: R,
): ErrorDetails<R> | undefined {
  if (!(error instanceof ApiError) || error.reason !== reason) return undefined;
  return (error.details ?? {}) as ErrorDetails<R>;
}

/** The token is held only in this variable. If it is unset, requests rely on the cookie. */
let token: string | undefined;
let lastSub: string | undefined;
export const user = signal<ApiResponse<'GET /whoami'> | undefined>(undefined);
/** A message for the sign-in screen that explains why the user has to sign in. */
export const signInNote = signal('');

export function setUser(identity: ApiResponse<'GET /whoami'>, newToken?: string): void {
  if (identity.sub !== lastSub) forgetUnconfirmedWrites();
  lastSub = identity.sub;
  token = newToken;
  signInNote.value = '';
  user.value = identity;
}

export function clearToken(): void {
  token = undefined;
}

export function clearUser(note = ''): void {
  clearToken();
  signInNote.value = note;
  user.value = undefined;
}

/** Whether the user has a permission anywhere. The API decides for each target. */
export function hasPermission(permission: Permission): boolean {
  return user.value?.permissions.includes(permission) ?? false;
}

/**
 * Whether the user may read the whole estate. Check this first, so that denied requests don't clutter the audit log.
 */
export function canReadEstate(): boolean {
  return (user.value?.roles.length ?? 0) > 0;
}

export function isAdmin(): boolean {
  return user.value?.roles.includes('admin') ?? false;
}

/** Adds the reason for a write to its headers, unless the reason is empty. */
export function withReasonHeader(
  reason: string,
  headers: Record<string, string> = {},
): Record<string, string> {
  return reason ? { ...headers, 'colonnade-reason': encodeURIComponent(reason.toWellFormed()) } : headers;
}

const operationsBySignal = new WeakMap<AbortSignal, OperationName[]>();
let startingOperations: OperationName[] | undefined;

/** Starts a load. `operations` collects those that it calls at once, or later with the signal that it is given. */
export function recordOperations<T>(
  read: (signal: AbortSignal) => Promise<T> | undefined,
  stop: AbortSignal,
) {
  const operations: OperationName[] = [];
  const loadSignal = AbortSignal.any([stop]);
  operationsBySignal.set(loadSignal, operations);
  startingOperations = operations;
  const result = (async () => await read(loadSignal))();
  startingOperations = undefined;
  return { result, operations };
}

/**
 * Calls an operation of pillar-api. A write whose response was lost can be called again, and takes effect only once.
 * @throws ApiError
 */
export async function callApi<N extends OperationName>(
  name: N,
  request: OperationRequest<N> & { signal?: AbortSignal } = {},
): Promise<ApiResponse<N>> {
  ((request.signal && operationsBySignal.get(request.signal)) ?? startingOperations)?.push(name);
  const httpRequest = toHttpRequest(name, request);
  const send = isAction(name) ? sendWrite : sendJson;
  return (await send(httpRequest, getDeadlineMs(name), request.signal)) as ApiResponse<N>;
}

async function sendWrite(request: HttpRequest, deadlineMs: number, stop?: AbortSignal): Promise<unknown> {
  const write = beginWrite(request);
  try {
    const headers = { ...request.headers, 'colonnade-write-id': write.id };
    const response = await sendJson({ ...request, headers }, deadlineMs, stop);
    write.confirm({ isRepeat: false });
    return response;
  } catch (error) {
    const firstTry = getErrorDetails(error, 'already_done');
    if (firstTry === undefined) {
      if (!isTransient(error)) write.refuse();
      throw error;
    }
    const isAnswered = firstTry.proposal === undefined;
    const response = isAnswered && (await readWrittenRecord(request, firstTry.location));
    write.confirm({ isRepeat: true });
    if (response === false) throw error;
    return response;
  }
}

const RECORD_PATH = /^\/(?:masters\/[^/]+\/minions|pillars|collections|proposals)\/[^/?]+/u;

/**
 * Stands in for a lost response, which pillar-api doesn't keep because it may hold values.
 * @returns false if nothing can
 */
async function readWrittenRecord({ method, path }: HttpRequest, location?: string): Promise<unknown> {
  if (path === '/generations') return undefined;
  if (method === 'DELETE' && !path.split('?')[0]?.endsWith('/rule')) return undefined;
  const recordPath = RECORD_PATH.exec(path)?.[0] ?? (/^\/(?:pillars|collections)\b/u.test(path) && location);
  if (!recordPath) return false;
  return await sendJson({ method: 'GET', path: recordPath, body: undefined, headers: {} }).catch((error) =>
    isTransient(error) ? Promise.reject(error) : false,
  );
}

async function sendJson(
  { method, path, body, headers }: HttpRequest,
  deadlineMs?: number,
  stop?: AbortSignal,
): Promise<unknown> {
  const init = {
    method,
    body: body === undefined ? undefined : stringifyOrdered(body),
    headers: { ...(body === undefined ? {} : { 'content-type': 'application/json' }), ...headers },
    signal: stop,
  };
  const text = await (await sendRequest(path, init, deadlineMs)).text().catch(throwNoResponse);
  return text === '' ? undefined : convertBigInts(parseValue(text));
}

/**
 * Sends a request with the token or the cookie, and signs the user out if it gets a 401.
 * @param deadline in milliseconds, or a signal. It also covers reading the body
 * @throws ApiError
 */
export async function sendRequest(
  path: string,
  init: RequestInit,
  deadline: number | AbortSignal = getDeadlineMs(),
): Promise<Response> {
  const bearer = token === undefined ? undefined : { authorization: `Bearer ${token}` };
  const headers = { 'colonnade-console': location.origin, ...bearer, ...init.headers };
  const timeout = typeof deadline === 'number' ? AbortSignal.timeout(deadline) : deadline;
  const stop = AbortSignal.any(init.signal ? [init.signal, timeout] : [timeout]);
  // Under the page's `no-referrer` policy, some browsers send `Origin: null`.
  const pending = fetch(`..${path}`, { ...init, headers, signal: stop, referrerPolicy: 'same-origin' });
  const response = await watchResponse(pending, timeout).catch(throwNoResponse);
  if (response.ok) return response;
  if (response.status === 401 && user.peek()) clearUser('Your token has expired or was revoked.');
  const problem: Partial<ProblemDocument> = await response.json().catch(() => ({}));
  const { detail = `HTTP status ${response.status}` } = problem;
  // The summary leaves out advice about flags and requests, which a console user cannot follow.
  throw new ApiError(response.status, String(problem.details?.summary ?? detail), problem);
}

export function isApiErrorWithStatus(error: unknown, status: number): boolean {
  return error instanceof ApiError && error.status === status;
}

/** Whether the same request may succeed later. */
export function isTransient(error: unknown): boolean {
  return error instanceof ApiError && (error.status === 0 || error.status === 429 || error.status >= 500);
}

function throwNoResponse(): never {
  throw new ApiError(0, 'pillar-api does not answer');
}

/** Fields that hold user data, whose integers, floats and key order must be preserved exactly. */
const USER_DATA_FIELDS = new Set([
  'value',
  'outline',
  'marker',
  'before',
  'after',
  'rule',
  'parameters',
  'properties',
  'schema',
  'event',
]);

/** Turns the API's own integers, such as clocks and counts, into numbers. */
function convertBigInts(tree: Value): unknown {
  if (typeof tree === 'bigint') return Number(tree);
  if (typeof tree !== 'object' || tree === null) return tree;
  if (Array.isArray(tree)) return tree.map(convertBigInts);
  const fields: Record<string, unknown> = { ...tree };
  for (const key in fields)
    if (!USER_DATA_FIELDS.has(key)) fields[key] = convertBigInts(fields[key] as Value);
  return fields;
}
