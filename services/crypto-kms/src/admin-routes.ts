import { createRoute, type Route } from '@colonnade/bus';
import {
  ColonnadeError,
  kmsDeleteReader,
  kmsHasBootstrap,
  kmsIssueMaster,
  kmsPutReader,
  kmsRevokeIdentity,
  type SignInSettings,
} from '@colonnade/contracts';
import { checkNewToken } from '@colonnade/identity';
import type { TokenRegistry } from './api-tokens.ts';
import { runAuditedChange } from './audit-trail.ts';
import type { GrantGuard } from './grants.ts';
import type { MasterTokens } from './master-tokens.ts';
import type { SignIns } from './sign-ins.ts';
import type { Revocations } from './spent-tokens.ts';
import type { HostKeys } from './workloads/host-keys.ts';

/** The maximum lifetime of an identity, which is also how long a revoked jti must be remembered. */
const MAX_LIFETIME_S = 366 * 86_400 + 60;

/** How far ahead pillar-api's clock may be when it gives a token the maximum lifetime. */
const SKEW_S = 60;

export function identityRoutes(
  tokens: MasterTokens,
  revocations: Revocations,
  hostKeys: Pick<HostKeys, 'has'>,
  guard: GrantGuard,
  nowS: () => number,
): Route[] {
  return [
    createRoute(kmsIssueMaster, (message, call) => {
      const { master, lifetime_s } = message;
      const objectRef = { resource: 'masters', name: master, subresource: 'token' };
      return guard({ endpoint: kmsIssueMaster, message, call, objectRef }, runAuditedChange, async () => {
        const { token, jti, expiresAtMs } = await tokens.issue(master, lifetime_s);
        return { token, jti, expires_at_ms: expiresAtMs };
      });
    }),
    createRoute(kmsRevokeIdentity, (message, call) => {
      const objectRef = { resource: 'identities', name: message.jti };
      return guard({ endpoint: kmsRevokeIdentity, message, call, objectRef }, runAuditedChange, async () => {
        if (message.unless_enrolled && (await hostKeys.has(message.jti)))
          throw new ColonnadeError('conflict', 'a host has a key for this enrollment');
        await revocations.revoke(message.jti, nowS() + MAX_LIFETIME_S);
        return {};
      });
    }),
  ];
}

export function apiTokenRoutes(
  tokenRegistry: TokenRegistry,
  signIns: SignIns,
  settings: SignInSettings | undefined,
  guard: GrantGuard,
): Route[] {
  return [
    createRoute(kmsHasBootstrap, async ({ token_id }) => ({
      registered: (await tokenRegistry.find(token_id))?.origin === 'bootstrap',
    })),
    createRoute(kmsPutReader, (message, call) => {
      const { grant: _, ...token } = message;
      const objectRef = { resource: 'readers', name: token.token_id };
      return guard({ endpoint: kmsPutReader, message, call, objectRef }, runAuditedChange, async () => {
        const { sub, expires_at_ms: expiresAtMs } = token;
        checkNewToken(
          settings,
          sub,
          expiresAtMs === null ? undefined : (expiresAtMs - Date.now()) / 1000 - SKEW_S,
        );
        await tokenRegistry.put({ ...token, origin: 'api' });
        return {};
      });
    }),
    createRoute(kmsDeleteReader, (message, call) => {
      const objectRef = { resource: 'readers', name: message.token_id };
      return guard({ endpoint: kmsDeleteReader, message, call, objectRef }, runAuditedChange, async () => ({
        deleted: (await tokenRegistry.remove(message.token_id)) || (await signIns.end(message.token_id)),
      }));
    }),
  ];
}
