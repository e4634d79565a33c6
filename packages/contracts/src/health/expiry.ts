/** When a certificate's renewal counts as overdue, and when its expiry becomes urgent, in epoch milliseconds. */
export type ExpiryAlertTimes = { warnAtMs: number; urgentAtMs: number };

/**
 * Returns the time at which a certificate has `leftMs` or `leftShare` of its lifetime left, whichever is less. Issuers
 * renew with a third of the lifetime left, so a smaller share is never reached by a certificate that renews on schedule.
 */
export function computeExpiryThreshold(
  expiresAtMs: number,
  lifetimeMs: number | undefined,
  { leftMs, leftShare }: { leftMs: number; leftShare: number },
): number {
  return expiresAtMs - Math.min(leftMs, Math.floor(leftShare * (lifetimeMs ?? Number.POSITIVE_INFINITY)));
}
