import { type OperationByName, type OperationRequest, toHttpRequest } from '@colonnade/api-client/operations';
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
export const user = signal<ApiResponse<'GET /whoami'> | undefined>(undefined);
/** A message for the sign-in screen that explains why the user has to sign in. */
export const signInNote = signal('');

export function setUser(identity: ApiResponse<'GET /whoami'>, newToken?: string): void {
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

/** Calls an operation of pillar-api. @throws ApiError */
export async function callApi<N extends OperationName>(
  name: N,
  request: OperationRequest<N> & { signal?: AbortSignal } = {},
): Promise<ApiResponse<N>> {
  const { method, path, body, headers } = toHttpRequest(name, request);
  const response = await sendRequest(path, {
    method,
    body: body === undefined ? undefined : stringifyOrdered(body),
    headers: { ...(body === undefined ? {} : { 'content-type': 'application/json' }), ...headers },
    signal: request.signal,
  });
  const text = await response.text().catch(throwNoResponse);
  return (text === '' ? undefined : convertBigInts(parseValue(text))) as ApiResponse<N>;
}

/**
 * Sends a request with the token or the cookie, and signs the user out if it gets a 401.
 * @throws ApiError
 */
export async function sendRequest(path: string, init: RequestInit): Promise<Response> {
  const bearer = token === undefined ? undefined : { authorization: `Bearer ${token}` };
  const headers = { 'colonnade-console': location.origin, ...bearer, ...init.headers };
  // Under the page's `no-referrer` policy, some browsers send `Origin: null`.
  const response = await fetch(`..${path}`, { ...init, headers, referrerPolicy: 'same-origin' }).catch(
    throwNoResponse,
  );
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
