import {
  describeIssuerFailures,
  type HealthFinding,
  type IssuerCheckResult,
  UNUSABLE_ISSUER_ADVICE,
  type Vitals,
} from '@colonnade/contracts';

type Process = Pick<Vitals, 'service' | 'host' | 'issuers'>;

/** Lists the result of each process's last check of each issuer. */
export function listIssuerStates(vitals: readonly Process[]): IssuerCheckResult[] {
  return vitals.flatMap(({ service, host, issuers = [] }) =>
    issuers.map((state) => ({ ...state, service, host })),
  );
}

/** Returns one finding for each issuer that some process cannot use. */
export function checkIssuers(vitals: readonly Process[]): HealthFinding[] {
  const failing = listIssuerStates(vitals).filter(({ fault }) => fault !== null);
  return Array.from(
    Map.groupBy(failing, ({ issuer }) => issuer),
    ([issuer, states]) => ({
      check: 'issuer',
      about: issuer,
      problem: {
        urgency: 'now',
        title: `Sign-in through ${issuer} fails`,
        detail: `${describeIssuerFailures(states)}. ${UNUSABLE_ISSUER_ADVICE} Existing sign-ins and API tokens keep working.`,
      },
    }),
  );
}
