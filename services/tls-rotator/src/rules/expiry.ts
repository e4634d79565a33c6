import { computeExpiryThreshold, type ExpiryAlertTimes, HEALTH_CHECKS } from '@colonnade/contracts';

const { leftMs, leftShare, urgentMs, urgentShare } = HEALTH_CHECKS.ingress_certificate.limits;

/** Returns the earliest stages among the certificates, each measured against its own lifetime. */
export function computeExpiryStages(
  certificates: readonly { validFrom: string; validTo: string }[],
): ExpiryAlertTimes {
  const findEarliest = (limits: Parameters<typeof computeExpiryThreshold>[2]) =>
    Math.min(
      ...certificates.map(({ validFrom, validTo }) =>
        computeExpiryThreshold(Date.parse(validTo), Date.parse(validTo) - Date.parse(validFrom), limits),
      ),
    );
  return {
    warnAtMs: findEarliest({ leftMs, leftShare }),
    urgentAtMs: findEarliest({ leftMs: urgentMs, leftShare: urgentShare }),
  };
}
