import { randomBytes } from 'node:crypto';
import {
  type CallContext,
  ColonnadeError,
  describeUndeclaredTeam,
  missingRecordErrorOptions,
  type TeamRole,
  type Teams,
  withNewDeadline,
} from '@colonnade/contracts';
import type { ApiTokenRecord, Clock } from '@colonnade/estate-store';
import {
  checkTokenNameAndLifetime,
  getKmsRightsForRoles,
  getKmsTeamRoles,
  getMaxTokenLifetimeS,
  getRevealScopes,
  isKnownToKms,
} from '@colonnade/identity';
import { findDependentProposals, type Withdrawal, withdrawProposals } from '../approvals/withdraw.ts';
import {
  deriveGrantKeyHex,
  expireToken,
  generateToken,
  isSignIn,
  isTokenLive,
  type TokenDraft,
} from '../auth/api-token.ts';
import type { Principal } from '../auth/authenticate.ts';
import { buildCreatorChain } from '../auth/person.ts';
import { isRevocation } from '../auth/revocations.ts';
import { recordAuditSummary } from '../estate/audit-annotations.ts';
import type { BookkeepingMutation } from '../estate/estate.ts';
import { readOpenProposals } from '../estate/stored-proposals.ts';
import { encodeCursor, parsePageOptions, slicePage } from '../http/pagination.ts';
import { implement, type Route } from '../http/route.ts';
import { buildAdminGuard } from '../identity/admin-guard.ts';
import { isRetiredBootstrapToken } from '../identity/retired-token.ts';
import { removeSignInsFromKms } from '../identity/sign-ins.ts';
import type { RouteDeps } from './deps.ts';
import { toTokenView } from './views.ts';

/**
 * Routes for API tokens. The store keeps only their hashes, and crypto-kms keeps the grant keys of tokens that may
 * reveal secrets or administer.
 */
export function tokenRoutes({ estate, kms, signInSettings, config }: RouteDeps): readonly Route[] {
  return [
    implement('POST /tokens', async ({ principal, body, call }) => {
      const lifetimeS = body.expires_in_s ?? getMaxTokenLifetimeS(signInSettings);
      checkTokenNameAndLifetime(signInSettings, body.sub, lifetimeS);
      recordAuditSummary(`user: ${body.sub}`);
      const { inventories_of: inventoriesOf } = body;
      if (inventoriesOf !== undefined && (await estate.store.getMaster(inventoriesOf)) === undefined)
        throw new ColonnadeError('unknown_master', 'inventories_of: no such master', {
          field: 'inventories_of',
        });
      if (body.team_roles?.length) requireDeclaredTeams(signInSettings?.teams, body.team_roles);
      const nowMs = Date.now();
      // Without sign-in, API tokens are named after people, so one created with a bearer token counts as its own name.
      const bearer = signInSettings?.people && principal.bearer?.identity;
      const madeBy = principal.identity ?? principal.madeBy ?? bearer;
      const { token, record } = generateToken(randomBytes(8).toString('hex'), {
        sub: body.sub,
        roles: body.roles ?? [],
        scopedRoles: body.scoped_roles ?? [],
        ...(body.team_roles?.length && { teamRoles: body.team_roles }),
        ...(inventoriesOf && { inventoriesOf }),
        createdAtMs: nowMs,
        expiresAtMs: lifetimeS === undefined ? undefined : nowMs + lifetimeS * 1000,
        ...(madeBy && { madeBy }),
        makers: await buildCreatorChain(estate.store, principal),
      });
      await registerToken({ estate, kms }, { principal, call }, record, token);
      return { body: { ...toTokenView(record), token }, location: `/tokens/${record.id}` };
    }),
    implement('GET /tokens', async ({ principal, query }) => {
      const tokens = (await estate.store.listTokens()).filter(isListed);
      const { rows, next } = slicePage(tokens, parsePageOptions(query), ({ id }) => id);
      const proposals = await readOpenProposals(estate.store);
      const items = rows.map((token) => {
        const { authored, approved } = findDependentProposals(proposals, buildWithdrawal(principal, token));
        return {
          ...toTokenView(token),
          ...(authored.length > 0 && { open_proposals: authored.map(({ id }) => id) }),
          ...(approved.length > 0 && { approved_proposals: approved.map(({ id }) => id) }),
        };
      });
      const teams = Object.keys(signInSettings?.teams ?? {});
      return { body: { items, next_cursor: encodeCursor(next), ...(teams.length > 0 && { teams }) } };
    }),
    implement('DELETE /tokens/:id', async ({ principal, params: { id }, call }) => {
      const token = await estate.store.getToken(id);
      if (token === undefined || isRevocation(token) || isRetiredBootstrapToken(token))
        throw new ColonnadeError('not_found', 'there is no such token', missingRecordErrorOptions('token'));
      recordAuditSummary(`user: ${token.sub}`);
      if (isSignIn(token)) {
        const expireMutation = { kind: 'token.put', expect: undefined, record: expireToken(token) } as const;
        await withdrawProposals(estate, buildWithdrawal(principal, token), [expireMutation]);
        await removeSignInsFromKms({ kms, config }, principal, [token], call);
      } else await deleteToken({ estate, kms, signInSettings }, principal, token, call);
      return {};
    }),
  ];
}

/** @throws ColonnadeError `unprocessable` */
function requireDeclaredTeams(teams: Teams | undefined, teamRoles: readonly TeamRole[]): void {
  for (const { team } of teamRoles) {
    const problem = describeUndeclaredTeam(teams, team);
    if (problem !== undefined)
      throw new ColonnadeError('unprocessable', `team_roles: ${problem}`, { field: 'team_roles' });
  }
}

/**
 * Whether a token appears in the list. Sign-ins from an issuer appear until they expire. Those obtained with an API
 * token are omitted, because they end with that token.
 */
function isListed(token: ApiTokenRecord): boolean {
  if (!isSignIn(token)) return !isRevocation(token) && !isRetiredBootstrapToken(token);
  return token.identity !== undefined && isTokenLive(token, Date.now());
}

/** How long crypto-kms accepts a token that may not be in the estate yet. */
const PROVISIONAL_MS = 60_000;
const CLEANUP_BUDGET_MS = 2000;

/**
 * Registers the token with crypto-kms for one minute, writes it to the estate, and then registers it for its full
 * lifetime. This way, a token in the estate can do everything its roles allow, and one that never got there soon
 * expires in crypto-kms. Otherwise it could count as an admin there, and crypto-kms would not accept the bootstrap
 * token again when no other admin is left.
 */
async function registerToken(
  { estate, kms }: Pick<RouteDeps, 'estate' | 'kms'>,
  { principal, call }: { principal: Principal; call: CallContext },
  record: TokenDraft,
  token: string,
): Promise<void> {
  const register = async (untilMs: number | undefined) => {
    if (!isKnownToKms(record)) return;
    const reader = {
      token_id: record.id,
      sub: record.sub,
      rights: getKmsRightsForRoles(record),
      ...getRevealScopes(record),
      ...getKmsTeamRoles(record),
      grant_key_hex: deriveGrantKeyHex(token),
      expires_at_ms: untilMs ?? null,
    };
    await kms.putReader(principal, reader, call);
  };
  const expiresAtMs = Math.min(record.expiresAtMs ?? Number.POSITIVE_INFINITY, Date.now() + PROVISIONAL_MS);
  const write = (mutation: BookkeepingMutation) =>
    estate.write({ by: principal.sub, mutations: [mutation], events: [] });
  let writeClock: Clock | undefined;
  try {
    await register(expiresAtMs);
    writeClock = (await write({ kind: 'token.put', expect: 'absent', record })).clock;
    if (expiresAtMs !== record.expiresAtMs) await register(record.expiresAtMs);
  } catch (error) {
    // Try to clean up with a fresh time budget, since the request's may be spent. Anything left over expires by itself,
    // and its token was never shown.
    if (isKnownToKms(record)) {
      const cleanupCall = withNewDeadline(CLEANUP_BUDGET_MS, call);
      await kms.deleteReader(principal, record.id, cleanupCall).catch(() => undefined);
    }
    if (writeClock !== undefined)
      await write({ kind: 'token.delete', id: record.id, expect: writeClock.tick }).catch(() => undefined);
    throw error;
  }
}

/**
 * Deletes the token from crypto-kms before the estate, so that a stolen token cannot reveal secrets after its record is
 * gone. If crypto-kms does not respond, the record stays and the call can be retried. An admin token is first expired
 * in the estate, so that when two admins delete each other's tokens at once, one of them is refused before crypto-kms
 * forgets both.
 */
async function deleteToken(
  { estate, kms, signInSettings }: Pick<RouteDeps, 'estate' | 'kms' | 'signInSettings'>,
  principal: Principal,
  token: ApiTokenRecord,
  call: CallContext,
): Promise<void> {
  const write = (mutations: readonly BookkeepingMutation[]) =>
    estate.write({ by: principal.sub, mutations, events: [] });
  let expect = token.tick;
  if (token.roles.includes('admin')) {
    const expireMutation = { kind: 'token.put', expect, record: expireToken(token) } as const;
    const adminGuard = await buildAdminGuard({ estate, signInSettings }, principal, [token]);
    expect = (await write([...adminGuard, expireMutation])).clock.tick;
  }
  if (isKnownToKms(token)) await kms.deleteReader(principal, token.id, call);
  await withdrawProposals(estate, buildWithdrawal(principal, token), [
    { kind: 'token.delete', id: token.id, expect },
  ]);
}

function buildWithdrawal({ sub }: Principal, { id }: ApiTokenRecord): Withdrawal {
  return {
    by: sub,
    reason: "its author's token was deleted",
    isAffected: ({ tokens: [ownToken] }) => ownToken.id === id,
  };
}
