import { randomBytes } from 'node:crypto';
import { type Call, ColonnadeError, missing, restartCall } from '@colonnade/contracts';
import type { ApiTokenRecord, Clock } from '@colonnade/estate-store';
import { checkNewToken, longestTokenLifeS, readerRights, revealScopes } from '@colonnade/identity';
import { makersOf } from '../approvals/people.ts';
import {
  ended,
  grantKeyHex,
  isLive,
  isLiveAdmin,
  isSignIn,
  newToken,
  type TokenDraft,
} from '../auth/api-token.ts';
import type { Principal } from '../auth/authenticate.ts';
import { isRevocation } from '../auth/revocations.ts';
import type { Bookkeeping, Estate } from '../estate/estate.ts';
import { summarise } from '../estate/reasons.ts';
import { cutPage, pageOptions, writeCursor } from '../http/pages.ts';
import { implement, type Route } from '../http/route.ts';
import { isRetired } from '../identity/retired-token.ts';
import { endSignIns } from '../identity/sign-ins.ts';
import type { Parts } from './parts.ts';
import { viewToken } from './views.ts';

/** API tokens. Only hashes are kept here; crypto-kms keeps the grant keys of those that may reveal or administer. */
export function tokenRoutes({ estate, kms, signInSettings }: Parts): readonly Route[] {
  return [
    implement('POST /tokens', async ({ principal, body, call }) => {
      const lifeS = body.expires_in_s ?? longestTokenLifeS(signInSettings);
      checkNewToken(signInSettings, body.sub, lifeS);
      summarise(`user: ${body.sub}`);
      const nowMs = Date.now();
      const madeBy = principal.identity ?? principal.madeBy;
      const { token, record } = newToken(randomBytes(8).toString('hex'), {
        sub: body.sub,
        roles: body.roles ?? [],
        scopedRoles: body.scoped_roles ?? [],
        createdAtMs: nowMs,
        expiresAtMs: lifeS === undefined ? undefined : nowMs + lifeS * 1000,
        ...(madeBy && { madeBy }),
        makers: await makersOf(estate.store, principal),
      });
      await makeToken({ estate, kms }, { principal, call }, record, token);
      return { body: { ...viewToken(record), token }, location: `/tokens/${record.id}` };
    }),
    implement('GET /tokens', async ({ query }) => {
      const all = (await estate.store.listTokens()).filter(isListed);
      const { rows, next } = cutPage(all, pageOptions(query), ({ id }) => id);
      return { body: { items: rows.map(viewToken), next_cursor: writeCursor(next) } };
    }),
    implement('DELETE /tokens/:id', async ({ principal, params: { id }, call }) => {
      const token = await estate.store.getToken(id);
      if (token === undefined || isRevocation(token) || isRetired(token))
        throw new ColonnadeError('not_found', 'there is no such token', missing('token'));
      summarise(`user: ${token.sub}`);
      if (isSignIn(token)) await endSignIns({ estate, kms }, principal, [token], call);
      else await deleteToken({ estate, kms, signInSettings }, principal, token, call);
      return {};
    }),
  ];
}

/** The list shows a sign-in from an issuer while it lasts. It leaves out a traded one, which ends with its API token. */
function isListed(token: ApiTokenRecord): boolean {
  if (!isSignIn(token)) return !isRevocation(token) && !isRetired(token);
  return token.identity !== undefined && isLive(token, Date.now());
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
  { estate, kms }: Pick<Parts, 'estate' | 'kms'>,
  { principal, call }: { principal: Principal; call: Call },
  record: TokenDraft,
  token: string,
): Promise<void> {
  const register = async (untilMs: number | undefined) => {
    const rights = readerRights(record);
    if (rights.length === 0) return;
    const reader = {
      token_id: record.id,
      sub: record.sub,
      rights,
      ...revealScopes(record),
      grant_key_hex: grantKeyHex(token),
      expires_at_ms: untilMs ?? null,
    };
    await kms.putReader(principal, reader, call);
  };
  const expiresAtMs = Math.min(record.expiresAtMs ?? Number.POSITIVE_INFINITY, Date.now() + PROVISIONAL_MS);
  const write = (mutation: Bookkeeping) =>
    estate.write({ by: principal.sub, mutations: [mutation], events: [] });
  let written: Clock | undefined;
  try {
    await register(expiresAtMs);
    written = (await write({ kind: 'token.put', expect: 'absent', record })).clock;
    if (expiresAtMs !== record.expiresAtMs) await register(record.expiresAtMs);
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

/**
 * Deletes the token in the KMS before the estate, so that a stolen token cannot reveal after its record is gone. If the
 * KMS does not answer, the record stays and the call can be repeated. For an admin's token, the estate first notes its
 * end. So when two admins delete each other's tokens at once, one is refused before the KMS forgets both.
 */
async function deleteToken(
  { estate, kms, signInSettings }: Pick<Parts, 'estate' | 'kms' | 'signInSettings'>,
  principal: Principal,
  token: ApiTokenRecord,
  call: Call,
): Promise<void> {
  const write = (mutations: readonly Bookkeeping[]) =>
    estate.write({ by: principal.sub, mutations, events: [] });
  let expect = token.tick;
  if (token.roles.includes('admin')) {
    const end = { kind: 'token.put', expect, record: ended(token) } as const;
    const needsOther = principal.identity !== undefined && !signInSettings?.retire_bootstrap_token;
    const keep = needsOther ? await keepAnyAdmin(estate, token) : keepAdmin(principal, token);
    expect = (await write([keep, end])).clock.tick;
  }
  if (readerRights(token).length > 0) await kms.deleteReader(principal, token.id, call);
  await write([{ kind: 'token.delete', id: token.id, expect }]);
}

/**
 * Without an admin, no new admin token could be made. Only the token of this request is surely in somebody's hands,
 * since the answer with another may have been lost. So this one must stay.
 */
function keepAdmin(principal: Principal, token: ApiTokenRecord): Bookkeeping {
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

/** A signed-in admin has no token that stays. Without any, the next start would bring the bootstrap token back. */
async function keepAnyAdmin(estate: Estate, token: ApiTokenRecord): Promise<Bookkeeping> {
  const tokens = await estate.store.listTokens();
  const other = tokens.find((one) => one.id !== token.id && isLiveAdmin(one, Date.now()));
  if (other !== undefined) return { kind: 'token.requireAdmin', id: other.id };
  throw new ColonnadeError('conflict', 'this is the last admin API token: create another one first');
}
