import { checkExpiry } from '@colonnade/bus/check-expiry';
import {
  buildMissingEvidenceFinding,
  HEALTH_CHECKS,
  type HealthFinding,
  type IngressTlsReport,
  type Vitals,
} from '@colonnade/contracts';
import type { HealthEvidence } from './evidence.ts';

/** The `Degraded` reasons under which the rotation continues and at least some clients still work. */
const WARNING_REASONS = new Set([
  'SourceNotYetValid',
  'ChainIncomplete',
  'ChainMalformed',
  'CABundleExpired',
  'OtherSecretType',
  'TargetCAOutdated',
]);
/** The `Ready` reasons under which a rotation is meant to wait. */
const PLANNED_WAITS = new Set(['Paused', 'SourceNotYetValid']);

export function checkTlsRotations({ tls, vitals }: HealthEvidence): HealthFinding[] {
  const { items = [], leader } = tls ?? {};
  const findings = [
    ...items.flatMap((report) => checkSourceCertificateExpiry(report, vitals)),
    ...items.map(checkTlsRotation),
  ];
  if (leader !== null) return findings;
  const detail =
    'Either tls-rotator cannot reach Kubernetes, or none of its replicas leads. Run "colonnade tls status" to see which, and check its log.';
  return [
    ...findings,
    buildMissingEvidenceFinding('the current state of the rotations', detail, ['tls-rotator']),
  ];
}

/** Reports a `Degraded` or unfinished IngressTLS. The condition's message names the command to run. */
export function checkTlsRotation({
  name,
  conditions,
}: Pick<IngressTlsReport, 'name' | 'conditions'>): HealthFinding {
  const finding = { check: 'rotation', about: name } as const;
  const degraded = conditions.find(({ type, status }) => type === 'Degraded' && status === 'True');
  // Certificate expiration has its own check.
  if (degraded === undefined || degraded.reason === 'ExpiresSoon')
    return { ...finding, problem: findUnfinished(name, conditions) };
  const { reason, message: detail } = degraded;
  const title = `The rotation of ${name} needs attention: ${reason}`;
  return { ...finding, problem: { urgency: WARNING_REASONS.has(reason) ? 'soon' : 'now', title, detail } };
}

function findUnfinished(name: string, conditions: IngressTlsReport['conditions']): HealthFinding['problem'] {
  const findUnmet = (conditionType: string) =>
    conditions.find(({ type, status }) => type === conditionType && status === 'False');
  const ready = findUnmet('Ready');
  if (ready === undefined || PLANNED_WAITS.has(ready.reason)) return undefined;
  // `Ready` stays false when a planned wait ends, so only the nodes' condition shows when the rollout began.
  const { since } = findUnmet('APIServersRotated') ?? ready;
  if (Date.now() - Date.parse(since) < HEALTH_CHECKS.rotation.limits.unfinishedMs) return undefined;
  const title = `The rotation of ${name} has been unfinished since ${since}: ${ready.reason}`;
  return { urgency: 'soon', title, detail: 'Run "colonnade tls status" to see what it is waiting for.' };
}

/** Checks when a source expires. An older tls-rotator reports no stages, so its certificates count as long-lived. */
export function checkSourceCertificateExpiry(
  {
    name,
    source,
  }: Pick<IngressTlsReport, 'name'> & { source: Pick<IngressTlsReport['source'], 'not_after'> },
  vitals: readonly Pick<Vitals, 'expiry_stages'>[],
): HealthFinding[] {
  // A source that has never been valid makes its IngressTLS `Degraded`.
  if (source.not_after === undefined) return [];
  const expiresAtMs = Date.parse(source.not_after);
  const stages = vitals
    .flatMap(({ expiry_stages = [] }) => expiry_stages)
    .find((candidate) => candidate.name === name);
  const urgentAtMs = stages?.urgent_at_ms ?? expiresAtMs - HEALTH_CHECKS.ingress_certificate.limits.urgentMs;
  return [
    checkExpiry('ingress_certificate', name, expiresAtMs, {
      ...(stages && { warnAtMs: stages.warn_at_ms }),
      urgentAtMs,
    }),
  ];
}
