// The requests with which a test's users propose, approve and apply changes.
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { createApiClient } from '@colonnade/embedded';
import { sendPlain, toPlainBody } from './harness.ts';

export type JsonRow = Record<string, unknown>;
type PlainResponse = JsonRow & { status: number };
/** A credential, and the pillar-api that it is sent to. */
export type ApiUser = { id?: unknown; token: unknown; url: string };

export const IF_ABSENT = { 'if-none-match': '*' };
export const IF_MATCH_ANY = { 'if-match': '*' };

export async function sendAs(
  { token, url }: ApiUser,
  request: string,
  body?: object,
  extraHeaders = {},
): Promise<PlainResponse> {
  const [method = '', route = ''] = request.split(' ');
  const headers = { 'colonnade-reason': 'Why', ...extraHeaders };
  const response = await sendPlain(createApiClient(url, String(token)), method, route, body, headers);
  return { ...toPlainBody(response), status: response.status };
}

export async function sendOk(...request: Parameters<typeof sendAs>): Promise<PlainResponse> {
  const response = await sendAs(...request);
  assert.ok(response.status < 300, JSON.stringify(response));
  return response;
}

export function assertRefused({ status, detail }: PlainResponse, expected: number, pattern: RegExp): void {
  assert.equal(status, expected, String(detail));
  assert.match(String(detail), pattern);
}

export async function createToken(creator: ApiUser, sub: string, role: string | object): Promise<ApiUser> {
  const roles = typeof role === 'string' ? { roles: [role] } : { scoped_roles: [role] };
  const { id, token } = await sendOk(creator, 'POST /tokens', { sub, ...roles });
  return { id, token, url: creator.url };
}

export function writePillar(
  user: ApiUser,
  collection_id: string,
  query = '',
  overrides = {},
): Promise<PlainResponse> {
  const name = `app_${randomBytes(4).toString('hex')}`;
  return sendAs(user, `POST /pillars${query}`, {
    tgt_type: 'collection',
    collection_id,
    name,
    value: 1,
    ...overrides,
  });
}

export async function propose(user: ApiUser, collection: string): Promise<unknown> {
  const response = await writePillar(user, collection, '?propose=true');
  assert.equal(response.status, 202, JSON.stringify(response));
  return response.id;
}

export async function approve(user: ApiUser, id: unknown): Promise<PlainResponse> {
  const { digest } = await sendOk(user, `GET /proposals/${id}/effects`);
  return await sendAs(user, `POST /proposals/${id}/approve`, { digest });
}

export const apply = (user: ApiUser, id: unknown) => sendAs(user, `POST /proposals/${id}/apply`);
export const acknowledge = (user: ApiUser, id: unknown) => sendAs(user, `POST /proposals/${id}/acknowledge`);
