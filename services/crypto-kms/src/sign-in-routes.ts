import { type BusRoute, createBusRoute } from '@colonnade/bus';
import {
  buildIdentityAnnotations,
  ColonnadeError,
  kmsSignIn,
  kmsTradeTokenForSignIn,
  LIMITS,
} from '@colonnade/contracts';
import {
  getKmsRightsForRoles,
  getKmsTeamRoles,
  getRevealScopes,
  type SignInVerifier,
} from '@colonnade/identity';
import type { TokenRegistry } from './api-tokens.ts';
import { type AuditTrail, type BeginAuditSpan, runAuditedChange, verifyWithAudit } from './audit-trail.ts';
import type { GrantGuard } from './grants.ts';
import type { SignInRegistry } from './sign-ins.ts';

type Deps = {
  check: SignInVerifier;
  signIns: SignInRegistry;
  tokenRegistry: TokenRegistry;
  guard: GrantGuard;
  trail: AuditTrail;
};

/** Routes for the two ways to sign in: with an issuer's token, or with a grant from an API token. */
export function signInRoutes({ check, signIns, tokenRegistry, guard, trail }: Deps): BusRoute[] {
  return [
    createBusRoute(kmsSignIn, async ({ proof, rule, token_id, grant_key_hex, access_token }, call) => {
      const objectRef = { resource: 'sign-ins', name: token_id };
      const begin: BeginAuditSpan = (user) =>
        trail.begin({ verb: 'sign-in', endpoint: kmsSignIn, call, user, caller: 'pillar-api', objectRef });
      const signedIn = await verifyWithAudit(begin, async () => {
        const checked = await check({ token: proof, accessToken: access_token }, rule, Date.now()).catch(
          rethrowAsKmsError,
        );
        if (checked.tokenId === undefined || checked.tokenId === token_id) return checked;
        throw new ColonnadeError('unauthorized', 'token_id does not match the ID token');
      });
      const { sub, identity, expiresAtMs: expires_at_ms } = signedIn;
      const rights = {
        rights: getKmsRightsForRoles(signedIn),
        ...getRevealScopes(signedIn),
        ...getKmsTeamRoles(signedIn),
      };
      const entry = { token_id, grant_key_hex, sub, kind: identity.kind, expires_at_ms, ...rights };
      await runAuditedChange(
        begin({ username: sub, groups: [`colonnade:api-token:${token_id}`] }),
        () => signIns.add(entry, Date.now()),
        () => buildIdentityAnnotations({ identity }),
      );
      return {};
    }),
    createBusRoute(kmsTradeTokenForSignIn, (message, call) => {
      const { token_id, grant_key_hex } = message;
      const objectRef = { resource: 'sign-ins', name: token_id };
      return guard(
        { endpoint: kmsTradeTokenForSignIn, message, call, objectRef },
        runAuditedChange,
        async (holder) => {
          // Otherwise a sign-in could extend itself forever.
          if ((await tokenRegistry.find(holder.tokenId)) === undefined)
            throw new ColonnadeError('forbidden', 'only an API token can be exchanged for a sign-in');
          const nowMs = Date.now();
          const parent = { kind: 'traded' as const, sub: holder.sub, parent_id: holder.tokenId, rights: [] };
          const expires_at_ms = nowMs + LIMITS.tradedSignInMs;
          await signIns.add({ ...parent, token_id, grant_key_hex, expires_at_ms }, nowMs);
          return {};
        },
      );
    }),
  ];
}

/**
 * Attributes an error to crypto-kms. pillar-api has already passed the same check, so the problem must be this
 * service's network or settings file.
 */
function rethrowAsKmsError(cause: unknown): never {
  if (!(cause instanceof ColonnadeError) || !['unavailable', 'conflict'].includes(cause.code)) throw cause;
  const code = cause.code === 'unavailable' ? 'kms_unavailable' : 'conflict';
  throw new ColonnadeError(code, `in crypto-kms, ${cause.message}`, { cause });
}
