import { toIsoTime } from '@colonnade/contracts';
import { DAY_MS } from '@colonnade/contracts/time';
import type { ApiTokenRecord } from '@colonnade/estate-store';
import type { HealthCheck, ProblemDefinition } from '../check.ts';
import type { HealthFinding } from '../findings.ts';

const EXPIRED_TOKEN_PROBLEM = {
  name: 'expired_token',
  kind: 'token',
  needs: ['store'],
  limits: { pastMs: DAY_MS },
  when: "an expired API token was presented within {pastMs}, and hasn't been deleted. Sign-ins don't count",
  alert: 'ExpiredTokenIsInUse',
  summary: 'The token @ has expired, but is still in use.',
  remedy:
    "Give the token's user a new one, and then run `colonnade token delete ID`. For a master's inventory token, [run a new installer](../salt/salt-master.md#renew-a-token).",
} as const satisfies ProblemDefinition;

export const expiredTokenUseCheck: HealthCheck = {
  name: 'expired_token',
  defines: [EXPIRED_TOKEN_PROBLEM],
  skipWithout: ['store'],
  run: async ({ findTokensUsedAfterExpiry }) =>
    (await findTokensUsedAfterExpiry()).filter(isRecentlyUsed).map(toFinding),
};

function isRecentlyUsed({ lastUsedAtMs = 0 }: ApiTokenRecord): boolean {
  return Date.now() - lastUsedAtMs < EXPIRED_TOKEN_PROBLEM.limits.pastMs;
}

function toFinding({ id, sub, inventoriesOf: master, lastUsedAtMs = 0 }: ApiTokenRecord): HealthFinding {
  const title = `The token ${id} of ${sub} has expired, but is still in use`;
  const advice =
    master === undefined
      ? 'Give its user a new one'
      : `New minions of the master ${master}, and those whose grains change, get no pillar. Replace its inventory_token_file`;
  const detail = `It was last refused at ${toIsoTime(lastUsedAtMs)}. ${advice} with "colonnade token create", then run "colonnade token delete ${id}".`;
  return {
    check: EXPIRED_TOKEN_PROBLEM.name,
    about: id,
    permission: 'token:read',
    problem: { urgency: 'now', title, detail },
  };
}
