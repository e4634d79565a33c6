import {
  computeExpiryThreshold,
  type ExpiryAlertTimes,
  formatQuantity,
  HEALTH_CHECKS,
  type HealthFinding,
  pluralize,
  REPLACE_CA_DOCS_LINK,
  type Vitals,
} from '@colonnade/contracts';
import type { LastBackup } from '../deploy-metadata.ts';

const DAY_MS = 86_400_000;

const EXPIRY_ADVICE = {
  ingress_certificate: 'Put a newer certificate into its source Secret.',
  own_certificate:
    'Renew it and restart its server. "colonnade deploy apply" does both for the certificates that it issued. In Kubernetes, run "colonnade deploy files" and apply its output.',
  token:
    '"colonnade token list" shows its user. Create a new token for that user, and then remove this one with "colonnade token delete".',
  master_token:
    'Without a valid token, Salt gets no pillars. Give the master a new token with "colonnade master token create", and revoke this one.',
};
const REPLACE_CA_ADVICE = 'It is a CA. Replace it, and every certificate that it issued.';
const DEPLOY_CA_NAME = /^(?:Colonnade ca(?: \d+)?|(?:exchange-)?routes-ca)$/u;

/** Reports a certificate or token that is about to expire. It is urgent once it has expired, or from `urgentAtMs`. */
export function checkExpiry(
  check: keyof typeof EXPIRY_ADVICE,
  about: string,
  endsAtMs: number,
  {
    detail = EXPIRY_ADVICE[check],
    warnAtMs = endsAtMs - HEALTH_CHECKS[check].limits.leftMs,
    urgentAtMs = endsAtMs,
  }: Partial<ExpiryAlertTimes> & { detail?: string } = {},
): HealthFinding {
  if (Date.now() < warnAtMs) return { check, about, endsAtMs };
  const days = Math.ceil((endsAtMs - Date.now()) / DAY_MS);
  const expiryPhrase =
    days <= 0 ? 'has expired' : `expires within ${pluralize(days, 'a day', `${days} days`)}`;
  const title = `The ${HEALTH_CHECKS[check].kind} ${about} ${expiryPhrase}`;
  return {
    check,
    about,
    endsAtMs,
    problem: { urgency: Date.now() >= urgentAtMs ? 'now' : 'soon', title, detail },
  };
}

/** Checks one of the installation's own certificates. Without a lifetime, it counts as long-lived. */
export function checkOwnCertificateExpiry(
  about: string,
  endsAtMs: number,
  {
    detail = EXPIRY_ADVICE.own_certificate,
    lifetimeMs,
  }: { detail?: string; lifetimeMs?: number | undefined },
): HealthFinding {
  const { limits } = HEALTH_CHECKS.own_certificate;
  return checkExpiry('own_certificate', about, endsAtMs, {
    detail,
    warnAtMs: computeExpiryThreshold(endsAtMs, lifetimeMs, limits),
    urgentAtMs: computeExpiryThreshold(endsAtMs, lifetimeMs, {
      leftMs: limits.urgentMs,
      leftShare: limits.urgentShare,
    }),
  });
}

/** Checks the installation's own certificates. If several share a name, the first to expire is used. */
export function checkOwnCertificates(reports: readonly Pick<Vitals, 'certificates'>[]): HealthFinding[] {
  const certificates = reports
    .flatMap((report) => report.certificates)
    .sort((a, b) => b.ends_at_ms - a.ends_at_ms);
  return Array.from(
    new Map(certificates.map((certificate) => [certificate.name, certificate])).values(),
    ({ name, is_ca, ends_at_ms, lifetime_ms }) =>
      is_ca && DEPLOY_CA_NAME.test(name)
        ? checkDeployCaExpiry(name, ends_at_ms)
        : checkOwnCertificateExpiry(`of ${name}`, ends_at_ms, {
            ...(is_ca && { detail: REPLACE_CA_ADVICE }),
            lifetimeMs: lifetime_ms,
          }),
  );
}

/** Replacing this CA involves every master, so a warning comes long before the problem. */
function checkDeployCaExpiry(name: string, endsAtMs: number): HealthFinding {
  const detail = `${REPLACE_CA_ADVICE} See ${REPLACE_CA_DOCS_LINK}.`;
  const finding = checkOwnCertificateExpiry(`of ${name}`, endsAtMs, { detail });
  if (finding.problem || endsAtMs - Date.now() > HEALTH_CHECKS.own_certificate.limits.noticeMs)
    return finding;
  const day = new Date(endsAtMs).toISOString().slice(0, 10);
  return { ...finding, warning: `The certificate of ${name} expires on ${day}. ${detail}` };
}

/** Reports a backup that is too old, unless the installation does not expect backups. */
export function checkBackupAge(lastBackup: LastBackup | undefined): HealthFinding[] {
  if (lastBackup === undefined) return [];
  const endsAtMs = lastBackup.sinceMs + HEALTH_CHECKS.backup.limits.ageMs;
  const age = formatQuantity(Math.floor((Date.now() - lastBackup.sinceMs) / DAY_MS), 'day');
  const title = lastBackup.exists ? `The last backup is ${age} old` : `There is no backup after ${age}`;
  const problem = { urgency: 'soon', title, detail: 'Run "colonnade backup create".' } as const;
  const isOld = endsAtMs <= Date.now();
  return [{ check: 'backup', about: 'installation', endsAtMs, problem: isOld ? problem : undefined }];
}
