import type { RunnableHealthCheck } from '@colonnade/bus/health-checks';
import { HEALTH_CHECKS, type HealthFinding } from '@colonnade/contracts';
import type { ApiTokenRecord } from '@colonnade/estate-store';
import { isForceExpired, isSignIn, isTokenLive } from '../auth/api-token.ts';
import { toIsoTime } from '../estate/view-fields.ts';
import type { HealthEvidence } from './evidence.ts';

export const expiredTokenUseCheck: RunnableHealthCheck<HealthEvidence> = {
  name: 'expired_token',
  needs: ['store'],
  run: async ({ store }) => (await store.listTokens()).filter(isUsedAfterExpiry).map(toFinding),
};

function isUsedAfterExpiry(token: ApiTokenRecord): boolean {
  const { lastUsedAtMs = 0 } = token;
  if (isSignIn(token) || isForceExpired(token) || isTokenLive(token, Math.min(lastUsedAtMs, Date.now())))
    return false;
  return Date.now() - lastUsedAtMs < HEALTH_CHECKS.expired_token.limits.pastMs;
}

function toFinding({ id, sub, inventoriesOf: master, lastUsedAtMs = 0 }: ApiTokenRecord): HealthFinding {
  const title = `The token ${id} of ${sub} has expired, but is still in use`;
  const advice =
    master === undefined
      ? 'Give its user a new one'
      : `New minions of the master ${master}, and those whose grains change, get no pillar. Replace its inventory_token_file`;
  const detail = `It was last refused at ${toIsoTime(lastUsedAtMs)}. ${advice} with "colonnade token create", then run "colonnade token delete ${id}".`;
  return {
    check: 'expired_token',
    about: id,
    permission: 'token:read',
    problem: { urgency: 'now', title, detail },
  };
}
