import { computeExpiryThreshold, DAY_MS, REPLACE_CA_DOCS_LINK, type Vitals } from '@colonnade/contracts';
import type { HealthCheck, ProblemDefinition } from '../check.ts';
import { checkExpiry } from '../expiry.ts';
import type { HealthFinding } from '../findings.ts';

export const OWN_CERTIFICATE_PROBLEM = {
  name: 'own_certificate',
  kind: 'certificate',
  needs: ['vitals'],
  limits: {
    leftMs: 14 * DAY_MS,
    leftShare: 0.25,
    urgentMs: 7 * DAY_MS,
    urgentShare: 0.1,
    doctorMs: 30 * DAY_MS,
    noticeMs: 180 * DAY_MS,
  },
  when: 'a CA, or the certificate of NATS, the exchange, MongoDB, Redis, the proxy, the console or the audit ingest, has {leftMs} or {leftShare} of its lifetime left, whichever is less. This is urgent at {urgentMs} or {urgentShare}. `doctor` fails at {doctorMs} or {leftShare}, and always at {doctorMs} for a CA. The CA of `deploy` is listed under `warnings` from {noticeMs}',
  alert: 'OwnCertificateExpires',
  summary: 'The certificate @ expires within 14 days.',
  remedy:
    "Renew the certificate and restart its server. `colonnade deploy apply` does both for those that it issued. In Kubernetes, run `colonnade deploy files` and apply its output. For a CA, [replace the installation's CA](../operate/routine.md#replace-the-ca), or run `colonnade ca rotate NAME` if it signs generated values.",
} as const satisfies ProblemDefinition;

export const ownCertificatesCheck: HealthCheck = {
  name: 'own_certificate',
  defines: [OWN_CERTIFICATE_PROBLEM],
  run: ({ vitals, notes }) => checkOwnCertificates([...vitals, notes]),
};

const RENEW_ADVICE =
  'Renew it and restart its server. "colonnade deploy apply" does both for the certificates that it issued. In Kubernetes, run "colonnade deploy files" and apply its output.';
const REPLACE_CA_ADVICE = 'It is a CA. Replace it, and every certificate that it issued.';
const CONSOLE_ADVICE =
  'Put a renewed certificate and its key in secrets/console.crt and console.key, and run "colonnade deploy apply".';
const DEPLOY_CA_NAME = /^(?:Colonnade ca(?: \d+)?|(?:exchange-)?routes-ca)$/u;

/** Checks one of the installation's own certificates. Without a lifetime, it counts as long-lived. */
export function checkOwnCertificateExpiry(
  about: string,
  expiresAtMs: number,
  { detail = RENEW_ADVICE, lifetimeMs }: { detail?: string; lifetimeMs?: number | undefined },
): HealthFinding {
  const { limits } = OWN_CERTIFICATE_PROBLEM;
  return checkExpiry(OWN_CERTIFICATE_PROBLEM, about, expiresAtMs, {
    detail,
    warnAtMs: computeExpiryThreshold(expiresAtMs, lifetimeMs, limits),
    urgentAtMs: computeExpiryThreshold(expiresAtMs, lifetimeMs, {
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
            ...(name === 'console' && !is_ca && { detail: CONSOLE_ADVICE }),
            lifetimeMs: lifetime_ms,
          }),
  );
}

/** Replacing this CA involves every master, so a warning comes long before the problem. */
function checkDeployCaExpiry(name: string, expiresAtMs: number): HealthFinding {
  const detail = `${REPLACE_CA_ADVICE} See ${REPLACE_CA_DOCS_LINK}.`;
  const finding = checkOwnCertificateExpiry(`of ${name}`, expiresAtMs, { detail });
  if (finding.problem || expiresAtMs - Date.now() > OWN_CERTIFICATE_PROBLEM.limits.noticeMs) return finding;
  const day = new Date(expiresAtMs).toISOString().slice(0, 10);
  return { ...finding, warning: `The certificate of ${name} expires on ${day}. ${detail}` };
}
