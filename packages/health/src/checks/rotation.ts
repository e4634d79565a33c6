import type { IngressTlsReport, Vitals } from '@colonnade/contracts';
import { DAY_MS } from '@colonnade/contracts/time';
import type { HealthCheck, ProblemDefinition } from '../check.ts';
import type { HealthEvidence } from '../evidence.ts';
import { checkExpiry } from '../expiry.ts';
import { buildMissingEvidenceFinding, type HealthFinding } from '../findings.ts';

const INGRESS_WARNING_MS = 21 * DAY_MS;

const ROTATION_PROBLEM = {
  name: 'rotation',
  kind: 'certificate',
  needs: ['tls-rotator'],
  limits: { unfinishedMs: 3_600_000 },
  when: 'an IngressTLS is [`Degraded`](../automation/tls-rotation.md#status), or has been unfinished for {unfinishedMs}, which raises `TlsRotationStuck` instead. `health` ignores one that is paused or waiting for its certificate to become valid. If `Degraded` has the reason `ExpiresSoon`, `health` reports it under `ingress_certificate` instead, and this alert waits until that is urgent',
  alert: 'TlsRotationNeedsYou',
  summary: 'The rotation of @ waits for a person.',
  remedy:
    'Run `colonnade tls status NAME` to see why. Fix the cause, and [restart the rollout](../automation/tls-rotation.md#if-a-rollout-stops) if it has stopped.',
  rule: {
    expr: 'colonnade_tls_condition{type="Degraded"} == 1 unless ignoring (type) colonnade_tls_certificate_urgent_seconds > time()',
    label: 'ingresstls',
    severity: 'critical',
  },
} as const satisfies ProblemDefinition;

export const INGRESS_CERTIFICATE_PROBLEM = {
  name: 'ingress_certificate',
  kind: 'certificate',
  needs: ['tls-rotator'],
  limits: { leftMs: INGRESS_WARNING_MS, leftShare: 0.25, urgentMs: 7 * DAY_MS, urgentShare: 0.1 },
  when: 'a certificate in the source that tls-rotator last accepted has {leftMs} or {leftShare} of its lifetime left, whichever is less. This is urgent at {urgentMs} or {urgentShare}',
  alert: 'CertificateExpires',
  summary: 'The certificate of @ expires within 21 days.',
  remedy:
    'Put a newer certificate into the source Secret, and tls-rotator [rolls it out](../automation/tls-rotation.md).',
  rule: {
    expr: `colonnade_tls_certificate_expiry_seconds - time() < ${INGRESS_WARNING_MS / 1000} unless colonnade_tls_certificate_warning_seconds > time()`,
    label: 'ingresstls',
    severity: 'warning',
  },
} as const satisfies ProblemDefinition;

export const tlsRotationsCheck: HealthCheck = {
  name: 'rotation',
  part: 'tls-rotator',
  defines: [ROTATION_PROBLEM, INGRESS_CERTIFICATE_PROBLEM],
  run: checkTlsRotations,
};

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

function checkTlsRotations({ tls, vitals }: HealthEvidence): HealthFinding[] {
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
  const finding = { check: ROTATION_PROBLEM.name, about: name } as const;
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
  if (Date.now() - Date.parse(since) < ROTATION_PROBLEM.limits.unfinishedMs) return undefined;
  const title = `The rotation of ${name} has been unfinished since ${since}: ${ready.reason}`;
  return { urgency: 'soon', title, detail: 'Run "colonnade tls status" to see what it is waiting for.' };
}

/** Checks when a source expires. Until the stages are in the vitals, its certificate counts as long-lived. */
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
  const urgentAtMs = stages?.urgent_at_ms ?? expiresAtMs - INGRESS_CERTIFICATE_PROBLEM.limits.urgentMs;
  return [
    checkExpiry(INGRESS_CERTIFICATE_PROBLEM, name, expiresAtMs, {
      detail: 'Put a newer certificate into its source Secret.',
      ...(stages && { warnAtMs: stages.warn_at_ms }),
      urgentAtMs,
    }),
  ];
}
