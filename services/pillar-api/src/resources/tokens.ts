import { randomBytes } from 'node:crypto';
import {
  type Call,
  ColonnadeError,
  deriveGrantKey,
  permissionsOf,
  type READER_RIGHTS,
  type Role,
  restartCall,
  type Scope,
} from '@colonnade/contracts';
import type { ApiTokenRecord, Clock, Mutation } from '@colonnade/estate-store';
import { hashToken, type Principal } from '../auth/authenticate.ts';
import { isRevocation } from '../auth/revocations.ts';
import type { Estate } from '../estate/estate.ts';
import { cutPage, pageOptions, writeCursor } from '../http/pages.ts';
import { implement, type Route } from '../http/route.ts';
import type { Kms } from '../kms/kms.ts';
import type { Parts } from './parts.ts';
import { viewToken } from './views.ts';

/** API tokens. Only hashes are kept here; crypto-kms keeps the grant keys of those that may reveal or administer. */
export function tokenRoutes({ estate, kms }: Parts): readonly Route[] {
  return [
    implement('POST /tokens', async ({ principal, body, call }) => {
      const { token, id } = newToken();
      const nowMs = Date.now();
      const record = {
        id,
        hash: hashToken(token),
        sub: body.sub,
        roles: body.roles ?? [],
        scopedRoles: body.scoped_roles ?? [],
        createdAtMs: nowMs,
        expiresAtMs: body.expires_in_s === undefined ? undefined : nowMs + body.expires_in_s * 1000,
        lastUsedAtMs: undefined,
      };
      const clock = await makeToken(estate, kms, principal, record, token, call);
      const view = viewToken({ ...record, tick: clock.tick });
      return { body: { ...view, token }, location: `/tokens/${id}` };
    }),
    implement('GET /tokens', async ({ query }) => {
      const all = (await estate.store.listTokens()).filter((token) => !isRevocation(token));
      const { rows, next } = cutPage(all, pageOptions(query), ({ id }) => id);
      return { body: { items: rows.map(viewToken), next_cursor: writeCursor(next) } };
    }),
    implement('DELETE /tokens/:id', async ({ principal, params: { id }, call }) => {
      const token = await estate.store.getToken(id);
      if (token === undefined || isRevocation(token))
        throw new ColonnadeError('not_found', 'there is no such token');
      await deleteToken(estate, kms, principal, token, call);
      return {};
    }),
  ];
}

function newToken(): { id: string; token: string } {
  const id = randomBytes(8).toString('hex');
  return { id, token: `col_${id}_${randomBytes(32).toString('base64url')}` };
}

/** How long crypto-kms takes a token that the estate may not know yet, milliseconds. */
const PROVISIONAL_MS = 60_000;
const CLEAN_UP_MS = 2000;

/**
 * Writes to the KMS for one minute, then to the estate, then to the KMS for good. So a token in the estate can do all
 * that its roles allow. A token that never reached the estate, because a step failed, soon expires in the KMS. It must
 * not count as an admin there, or the KMS would not take the bootstrap token back when no other admin is left.
 */
async function makeToken(
  estate: Estate,
  kms: Kms,
  principal: Principal,
  record: Omit<ApiTokenRecord, 'tick'>,
  token: string,
  call: Call,
): Promise<Clock> {
  const expiresAtMs = Math.min(record.expiresAtMs ?? Number.POSITIVE_INFINITY, Date.now() + PROVISIONAL_MS);
  const write = (mutation: Mutation) =>
    estate.write({ by: principal.sub, mutations: [mutation], events: [] });
  let written: Clock | undefined;
  try {
    await registerReader(kms, principal, { ...record, expiresAtMs }, token, call);
    written = (await write({ kind: 'token.put', expect: 'absent', record })).clock;
    if (expiresAtMs !== record.expiresAtMs) await registerReader(kms, principal, record, token, call);
    return written;
  } catch (thrown) {
    // Tries to clean up, with a budget of its own, since the request's may be used up. A leftover expires by itself,
    // and its token was never shown.
    if (readerRights(record).length > 0) {
      const time = restartCall(CLEAN_UP_MS, call);
      await kms.deleteReader(principal, record.id, time).catch(() => undefined);
    }
    if (written !== undefined)
      await write({ kind: 'token.delete', id: record.id, expect: written.tick }).catch(() => undefined);
    throw thrown;
  }
}

async function registerReader(
  kms: Kms,
  principal: Principal,
  record: Omit<ApiTokenRecord, 'tick'>,
  token: string,
  call: Call,
): Promise<void> {
  const rights = readerRights(record);
  if (rights.length === 0) return;
  const key = deriveGrantKey(token);
  const reader = {
    token_id: record.id,
    sub: record.sub,
    rights,
    ...revealScopes(record),
    grant_key_hex: key.toString('hex'),
    expires_at_ms: record.expiresAtMs ?? null,
  };
  key.fill(0);
  await kms.putReader(principal, reader, call);
}

function readerRights(
  token: Pick<ApiTokenRecord, 'roles' | 'scopedRoles'>,
): (typeof READER_RIGHTS)[number][] {
  const permissions = permissionsOf([...token.roles, ...token.scopedRoles.map(({ role }) => role)]);
  const reveal = permissions.has('secret:reveal') ? (['reveal'] as const) : [];
  const admin = permissions.has('token:write') ? (['admin'] as const) : [];
  const task = permissions.has('pillar:write') ? (['task'] as const) : [];
  return [...reveal, ...admin, ...task];
}

/** crypto-kms limits a token's reveals to its scopes, as far as it can check them without the estate. */
function revealScopes({ roles, scopedRoles }: Pick<ApiTokenRecord, 'roles' | 'scopedRoles'>): {
  reveal_scopes?: Scope[];
} {
  const reveals = (role: Role) => permissionsOf([role]).has('secret:reveal');
  if (roles.some(reveals)) return {};
  const scopes = scopedRoles.filter(({ role }) => reveals(role)).map(({ role: _, ...scope }) => scope);
  return scopes.length === 0 ? {} : { reveal_scopes: scopes };
}

/**
 * Deletes the token in the KMS before the estate, so that a stolen token cannot reveal after its record is gone. If the
 * KMS does not answer, the record stays and the call can be repeated. For an admin's token, the estate first notes its
 * end. So when two admins delete each other's tokens at once, one is refused before the KMS forgets both.
 */
async function deleteToken(
  estate: Estate,
  kms: Kms,
  principal: Principal,
  token: ApiTokenRecord,
  call: Call,
): Promise<void> {
  const write = (mutations: readonly Mutation[]) =>
    estate.write({ by: principal.sub, mutations, events: [] });
  let expect = token.tick;
  if (token.roles.includes('admin')) {
    const { tick: _, ...before } = token;
    const record = { ...before, expiresAtMs: endOf(token) };
    const end = { kind: 'token.put', expect, record } as const;
    expect = (await write([keepAdmin(principal, token), end])).clock.tick;
  }
  if (readerRights(token).length > 0) await kms.deleteReader(principal, token.id, call);
  await write([{ kind: 'token.delete', id: token.id, expect }]);
}

/**
 * Ends a token at its time of creation, not now. Another request may have read its clock a moment earlier, or on a host
 * whose clock is behind, and would find the token still valid.
 */
function endOf({ createdAtMs, expiresAtMs }: ApiTokenRecord): number {
  return Math.min(expiresAtMs ?? Number.POSITIVE_INFINITY, createdAtMs);
}

/**
 * Without an admin, no new admin token could be made. Only the token of this request is surely in somebody's hands,
 * since the answer with another may have been lost. So this one must stay.
 */
function keepAdmin(principal: Principal, token: ApiTokenRecord): Mutation {
  if (principal.tokenId === undefined) {
    throw new ColonnadeError(
      'forbidden',
      'an admin token can be deleted only by a caller with another admin token',
    );
  }
  if (token.id === principal.tokenId) {
    const how = 'create another admin token, and delete this one with it';
    throw new ColonnadeError('conflict', `an admin token cannot delete itself: ${how}`);
  }
  return { kind: 'token.requireAdmin', id: principal.tokenId };
}
