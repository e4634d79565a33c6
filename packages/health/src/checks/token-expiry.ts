import { computeExpiryThreshold } from '@colonnade/contracts';
import { DAY_MS } from '@colonnade/contracts/time';
import type { HealthCheck, ProblemDefinition } from '../check.ts';
import type { HealthEvidence } from '../evidence.ts';
import { checkExpiry } from '../expiry.ts';
import type { HealthFinding } from '../findings.ts';

const URGENT_LIMITS = { urgentMs: 7 * DAY_MS, urgentShare: 0.1 };

export const TOKEN_PROBLEM = {
  name: 'token',
  kind: 'token',
  needs: ['store'],
  limits: { leftMs: 14 * DAY_MS, doctorMs: 30 * DAY_MS, usedMs: 2 * DAY_MS, ...URGENT_LIMITS },
  when: 'an API token expires within {leftMs}. If it was used within {usedMs}, this is urgent with {urgentMs} or {urgentShare} of its lifetime left, whichever is less. Tokens issued for {leftMs} or less are ignored, except inventory tokens. `doctor` fails at {doctorMs}',
  alert: 'TokenExpires',
  summary: 'The token @ expires within 14 days.',
  remedy:
    "Find the token's user with `colonnade token list`. [Create a new token](../security/access.md#create-and-revoke-a-token) for that user, and delete the old one once its clients have switched. For a master's inventory token, [run a new installer](../salt/salt-master.md#renew-a-token) instead.",
  rule: {
    expr: 'max by (token) (colonnade_api_token_expiry_seconds)',
    label: 'token',
    severity: 'warning',
  },
} as const satisfies ProblemDefinition;

export const tokenExpiryCheck: HealthCheck = {
  name: 'token',
  skipWithout: ['store'],
  defines: [TOKEN_PROBLEM],
  run: checkTokenExpiry,
};

const MASTER_TOKEN_PROBLEM = {
  name: 'master_token',
  kind: 'token',
  needs: ['vitals', 'store'],
  limits: { leftMs: 14 * DAY_MS, ...URGENT_LIMITS },
  when: 'a token that a Salt master used in the last day expires within {leftMs}. This is urgent with {urgentMs} or {urgentShare} of its lifetime left, whichever is less',
  alert: 'MasterTokenExpires',
  summary: 'The token @ expires within 14 days.',
  remedy:
    "[Renew the token](../salt/salt-master.md#renew-a-token) on each of the master's hosts, because its minions get no pillars once it expires.",
} as const satisfies ProblemDefinition;

export const masterTokenExpiryCheck: HealthCheck = {
  name: 'master_token',
  part: 'masters',
  skipWithout: ['store'],
  defines: [MASTER_TOKEN_PROBLEM],
  run: checkMasterTokenExpiry,
};

const TOKEN_ADVICE =
  '"colonnade token list" shows its user. Create a new token for that user, and then remove this one with "colonnade token delete".';
const MASTER_TOKEN_ADVICE =
  'Without a valid token, Salt gets no pillars. Run a new installer on the master, or give it a new token with "colonnade master token create", and revoke this one.';

const adviseOnInventoryToken = (master: string): string =>
  `Without it, new and changed minions of the master ${master} get no pillar. Run a new installer on that master, and then remove this token with "colonnade token delete".`;

const computeUrgentAtMs = (expiresAtMs: number, lifetimeMs: number | undefined): number =>
  computeExpiryThreshold(expiresAtMs, lifetimeMs, {
    leftMs: URGENT_LIMITS.urgentMs,
    leftShare: URGENT_LIMITS.urgentShare,
  });

async function checkTokenExpiry({ readTokenExpiries }: HealthEvidence): Promise<HealthFinding[]> {
  const expiries = await readTokenExpiries();
  return expiries.map(({ id, atMs, lifetimeMs, usedAtMs = 0, inventoriesOf: master }) => ({
    ...checkExpiry(TOKEN_PROBLEM, id, atMs, {
      detail: master === undefined ? TOKEN_ADVICE : adviseOnInventoryToken(master),
      urgentAtMs:
        Date.now() - usedAtMs < TOKEN_PROBLEM.limits.usedMs ? computeUrgentAtMs(atMs, lifetimeMs) : atMs,
    }),
    permission: 'token:read',
  }));
}

async function checkMasterTokenExpiry({
  store,
  recordMasterTokenUse,
  vitals,
}: HealthEvidence): Promise<HealthFinding[]> {
  const findings: HealthFinding[] = [];
  const uses = vitals
    .flatMap((report) => report.master_tokens)
    .sort((a, b) => (a.used_at_ms ?? 0) - (b.used_at_ms ?? 0));
  const inUse = new Map(uses.map((token) => [token.id, token]));
  for (const { master, id, ends_at_ms, lifetime_ms, used_at_ms: usedAtMs } of inUse.values()) {
    const isValid = (await store.getMaster(master))?.tokenIds.includes(id);
    if (!isValid) continue;
    findings.push(
      checkExpiry(MASTER_TOKEN_PROBLEM, `${id} of the master ${master}`, ends_at_ms, {
        detail: MASTER_TOKEN_ADVICE,
        urgentAtMs: computeUrgentAtMs(ends_at_ms, lifetime_ms),
      }),
    );
    // Only the mergers see these tokens, and they forget them at a restart. The report doesn't wait for the write.
    if (usedAtMs !== undefined) recordMasterTokenUse({ master, id, expiresAtMs: ends_at_ms, usedAtMs });
  }
  return findings;
}
