import {
  describeIssuerFailures,
  type IssuerCheckResult,
  UNUSABLE_ISSUER_ADVICE,
  type Vitals,
} from '@colonnade/contracts';
import type { HealthCheck, ProblemDefinition } from '../check.ts';
import type { HealthFinding } from '../findings.ts';

const ISSUER_PROBLEM = {
  name: 'issuer',
  kind: 'service',
  needs: ['vitals'],
  when: "pillar-api or crypto-kms can't read the configuration or keys of a [sign-in issuer](../security/sign-in.md#reach-the-issuer), or the issuer reports a different address than the one in `sign_in`",
  alert: 'IssuerIsUnusable',
  summary: 'Sign-in through @ fails.',
  remedy:
    "Check the issuer's address in `sign_in`, and that both services can reach it. Existing sign-ins and API tokens keep working in the meantime.",
} as const satisfies ProblemDefinition;

export const issuersCheck: HealthCheck = {
  name: 'issuer',
  part: 'pillar-api',
  defines: [ISSUER_PROBLEM],
  run: ({ vitals }) => checkIssuers(vitals),
};

type Process = Pick<Vitals, 'service' | 'host' | 'issuers'>;

/** Lists the result of each process's last check of each issuer. */
export function listIssuerStates(vitals: readonly Process[]): IssuerCheckResult[] {
  return vitals.flatMap(({ service, host, issuers = [] }) =>
    issuers.map((state) => ({ ...state, service, host })),
  );
}

/** Returns one finding for each issuer that some process cannot use. */
function checkIssuers(vitals: readonly Process[]): HealthFinding[] {
  const failing = listIssuerStates(vitals).filter(({ fault }) => fault !== null);
  return Array.from(
    Map.groupBy(failing, ({ issuer }) => issuer),
    ([issuer, states]) => ({
      check: ISSUER_PROBLEM.name,
      about: issuer,
      problem: {
        urgency: 'now',
        title: `Sign-in through ${issuer} fails`,
        detail: `${describeIssuerFailures(states)}. ${UNUSABLE_ISSUER_ADVICE} Existing sign-ins and API tokens keep working.`,
      },
    }),
  );
}
