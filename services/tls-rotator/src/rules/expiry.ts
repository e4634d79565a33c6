import { computeExpiryThreshold, type ExpiryAlertTimes } from '@colonnade/contracts';
import { INGRESS_CERTIFICATE_PROBLEM } from '@colonnade/health';

const { leftMs, leftShare, urgentMs, urgentShare } = INGRESS_CERTIFICATE_PROBLEM.limits;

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
