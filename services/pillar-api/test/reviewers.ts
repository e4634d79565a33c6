// The requests with which a test's users propose, approve and apply changes.
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { createApiClient } from '@colonnade/embedded';
import { plain, sendPlain } from './support.ts';

export type Row = Record<string, unknown>;
type PlainResponse = Row & { status: number };
/** A credential, and the pillar-api that it is sent to. */
export type User = { id?: unknown; token: unknown; url: string };

export const NEW = { 'if-none-match': '*' };
export const ANY = { 'if-match': '*' };

export async function ask(
  { token, url }: User,
  request: string,
  body?: object,
  extraHeaders = {},
): Promise<PlainResponse> {
  const [method = '', route = ''] = request.split(' ');
  const headers = { 'colonnade-reason': 'Why', ...extraHeaders };
  const response = await sendPlain(createApiClient(url, String(token)), method, route, body, headers);
  return { ...plain(response), status: response.status };
}

export async function ok(...request: Parameters<typeof ask>): Promise<PlainResponse> {
  const response = await ask(...request);
  assert.ok(response.status < 300, JSON.stringify(response));
  return response;
}

export function assertRefused({ status, detail }: PlainResponse, expected: number, pattern: RegExp): void {
  assert.equal(status, expected, String(detail));
  assert.match(String(detail), pattern);
}

export async function createToken(creator: User, sub: string, role: string | object): Promise<User> {
  const roles = typeof role === 'string' ? { roles: [role] } : { scoped_roles: [role] };
  const { id, token } = await ok(creator, 'POST /tokens', { sub, ...roles });
  return { id, token, url: creator.url };
}

export function write(user: User, collection_id: string, query = '', overrides = {}): Promise<PlainResponse> {
  const name = `app_${randomBytes(4).toString('hex')}`;
  return ask(user, `POST /pillars${query}`, {
    tgt_type: 'collection',
    collection_id,
    name,
    value: 1,
    ...overrides,
  });
}

export async function propose(user: User, collection: string): Promise<unknown> {
  const response = await write(user, collection, '?propose=true');
  assert.equal(response.status, 202, JSON.stringify(response));
  return response.id;
}

export async function approve(user: User, id: unknown): Promise<PlainResponse> {
  const { digest } = await ok(user, `GET /proposals/${id}/effects`);
  return await ask(user, `POST /proposals/${id}/approve`, { digest });
}

export const apply = (user: User, id: unknown) => ask(user, `POST /proposals/${id}/apply`);
export const acknowledge = (user: User, id: unknown) => ask(user, `POST /proposals/${id}/acknowledge`);
