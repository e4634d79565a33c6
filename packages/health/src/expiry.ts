import { DAY_MS, type ExpiryAlertTimes, pluralize } from '@colonnade/contracts';
import type { ProblemDefinition } from './check.ts';
import type { HealthFinding } from './findings.ts';

/** Reports a certificate or token that is about to expire. It is urgent once it has expired, or from `urgentAtMs`. */
export function checkExpiry(
  { name: check, kind, limits }: ProblemDefinition & { limits: { leftMs: number } },
  about: string,
  expiresAtMs: number,
  {
    detail,
    warnAtMs = expiresAtMs - limits.leftMs,
    urgentAtMs = expiresAtMs,
  }: Partial<ExpiryAlertTimes> & { detail: string },
): HealthFinding {
  if (Date.now() < warnAtMs) return { check, about, expiresAtMs };
  const days = Math.ceil((expiresAtMs - Date.now()) / DAY_MS);
  const expiryPhrase =
    days <= 0 ? 'has expired' : `expires within ${pluralize(days, 'a day', `${days} days`)}`;
  const title = `The ${kind} ${about} ${expiryPhrase}`;
  return {
    check,
    about,
    expiresAtMs,
    problem: { urgency: Date.now() >= urgentAtMs ? 'now' : 'soon', title, detail },
  };
}
