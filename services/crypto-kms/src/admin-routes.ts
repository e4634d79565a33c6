import { type BusRoute, createBusRoute } from '@colonnade/bus';
import {
  ColonnadeError,
  kmsDeleteGrantKey,
  kmsHasBootstrapToken,
  kmsIssueMasterToken,
  kmsRegisterGrantKey,
  kmsRevokeIdentity,
  MASTER_TOKEN_LIFETIME_S,
  type SignInSettings,
} from '@colonnade/contracts';
import { checkTokenNameAndLifetime } from '@colonnade/identity';
import type { TokenRegistry } from './api-tokens.ts';
import { runAuditedChange } from './audit-trail.ts';
import type { GrantGuard } from './grants.ts';
import type { MasterTokenService } from './master-tokens.ts';
import type { SignInRegistry } from './sign-ins.ts';
import type { RevocationStore } from './spent-tokens.ts';
import { ANY_SERVICE } from './team-rights.ts';
import type { EnrolledServiceRegistry } from './workloads/enrolled-services.ts';
import type { HostKeyRegistry } from './workloads/host-keys.ts';
import type { ServiceReaderRegistry } from './workloads/service-readers.ts';

/** The maximum lifetime of an identity, which is also how long a revoked jti must be remembered. */
const MAX_LIFETIME_S = MASTER_TOKEN_LIFETIME_S + 60;

/** How far ahead pillar-api's clock may be when it gives a token the maximum lifetime. */
const SKEW_S = 60;

export function identityIssueAndRevokeRoutes(
  tokens: MasterTokenService,
  revocations: RevocationStore,
  {
    hostKeys,
    enrolledServices,
    serviceReaders,
  }: {
    hostKeys: HostKeyRegistry;
    enrolledServices: EnrolledServiceRegistry;
    serviceReaders: ServiceReaderRegistry;
  },
  guard: GrantGuard,
  nowS: () => number,
): BusRoute[] {
  return [
    createBusRoute(kmsIssueMasterToken, (message, call) => {
      const { master, lifetime_s } = message;
      const objectRef = { resource: 'masters', name: master, subresource: 'token' };
      return guard(
        { endpoint: kmsIssueMasterToken, message, call, objectRef },
        runAuditedChange,
        async () => {
          const { token, jti, expiresAtMs } = await tokens.issue(master, lifetime_s);
          return { token, jti, expires_at_ms: expiresAtMs };
        },
      );
    }),
    createBusRoute(kmsRevokeIdentity, async (message, call) => {
      const objectRef = { resource: 'identities', name: message.jti };
      // Revoking removes the record of the service, but a team must be able to repeat a request that failed later on.
      const service = (await revocations.isRevoked(message.jti))
        ? ANY_SERVICE
        : await enrolledServices.find(message.jti);
      const request = { endpoint: kmsRevokeIdentity, message, call, service, objectRef };
      return guard(request, runAuditedChange, async () => {
        if (message.unless_enrolled && (await hostKeys.has(message.jti)))
          throw new ColonnadeError('conflict', 'a host has a key for this enrollment');
        await revocations.revoke(message.jti, nowS() + MAX_LIFETIME_S);
        await enrolledServices.remove(message.jti);
        await serviceReaders.removeKey(message.jti);
        return {};
      });
    }),
  ];
}

export function apiTokenRoutes(
  tokenRegistry: TokenRegistry,
  signIns: SignInRegistry,
  settings: SignInSettings | undefined,
  guard: GrantGuard,
): BusRoute[] {
  return [
    createBusRoute(kmsHasBootstrapToken, async ({ token_id }) => ({
      registered: (await tokenRegistry.find(token_id))?.origin === 'bootstrap',
    })),
    createBusRoute(kmsRegisterGrantKey, (message, call) => {
      const { grant: _, ...token } = message;
      const objectRef = { resource: 'readers', name: token.token_id };
      return guard(
        { endpoint: kmsRegisterGrantKey, message, call, objectRef },
        runAuditedChange,
        async () => {
          const { sub, expires_at_ms: expiresAtMs } = token;
          checkTokenNameAndLifetime(
            settings,
            sub,
            expiresAtMs === null ? undefined : (expiresAtMs - Date.now()) / 1000 - SKEW_S,
          );
          await tokenRegistry.put({ ...token, origin: 'api' });
          return {};
        },
      );
    }),
    createBusRoute(kmsDeleteGrantKey, (message, call) => {
      const objectRef = { resource: 'readers', name: message.token_id };
      return guard({ endpoint: kmsDeleteGrantKey, message, call, objectRef }, runAuditedChange, async () => ({
        deleted: (await tokenRegistry.remove(message.token_id)) || (await signIns.end(message.token_id)),
      }));
    }),
  ];
}
