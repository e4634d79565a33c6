import { CONFIRM_ANNOTATION } from './kube/client.ts';
import { buildSecretSyncJob, type ReconcileDeps } from './reconcile-pass.ts';
import { formatConfirmCommand } from './remedies.ts';
import {
  findReplacementRisk,
  type LeafCertificate,
  matchesFingerprint,
  parseLeafCertificate,
} from './rules/leaf-certificate.ts';
import { readSource, type SourceResult } from './source.ts';
import type { IngressTls, IngressTlsSpec } from './spec.ts';
import type { IngressTlsStatus } from './status.ts';

/**
 * Reads the source. If existing clients might reject its new certificate, the certificate is held back until someone
 * confirms it. `status.source` records the last accepted certificate, so a later edit to a target does not block
 * anything. Targets that appear later are checked individually during the sync. A certificate that is not valid yet is
 * checked right away, so that operators have time to react.
 * @throws ColonnadeError from `readSource` and `buildSecretSyncJob`
 */
export async function readConfirmedSource(
  ingress: IngressTls,
  spec: IngressTlsSpec,
  deps: Pick<ReconcileDeps, 'client' | 'watches' | 'allowed'>,
): Promise<SourceResult> {
  const sourceResult = await readSource(deps.client, spec);
  const source = sourceResult.ok ? sourceResult.source : sourceResult.upcomingSource;
  if (source === undefined) return sourceResult;
  const { name, annotations } = ingress.metadata;
  const { leafFingerprint, crt } = source.facts;
  const acceptedFingerprint = (ingress.status as IngressTlsStatus | undefined)?.source?.fingerprint;
  const confirmation = annotations?.[CONFIRM_ANNOTATION];
  const isAccepted =
    leafFingerprint === acceptedFingerprint || matchesFingerprint(confirmation ?? '', leafFingerprint);
  if (sourceResult.ok && isAccepted) return sourceResult;
  const job = await buildSecretSyncJob(ingress, spec, source, deps);
  if (typeof job === 'string') return { ok: false, reason: 'NotPermitted', message: job };
  const targetLeaves = job.selection.targets
    .filter((namespace) => job.findOtherOwner(namespace) === undefined)
    .flatMap((namespace) => job.targets.get(namespace)?.leaf ?? []);
  // Before the first rotation, compare against the certificates in all targets.
  const acceptedLeaf = targetLeaves.find(({ fingerprint }) => fingerprint === acceptedFingerprint);
  const currentLeaves = acceptedLeaf === undefined ? targetLeaves : [acceptedLeaf];
  const nextLeaf = isAccepted ? undefined : parseLeafCertificate(crt);
  const risk = nextLeaf && findReplacementRisk(currentLeaves, nextLeaf);
  if (risk === undefined) return checkValidityGap(sourceResult, currentLeaves);
  const mismatch =
    confirmation === undefined
      ? ''
      : ` The annotation ${CONFIRM_ANNOTATION} is not this certificate's fingerprint.`;
  const command = formatConfirmCommand(name, leafFingerprint);
  const message = `${risk}. Nothing was written.${mismatch} Correct the source, or confirm it: ${command}`;
  return { ok: false, reason: 'SourceUnconfirmed', message };
}

/** For a source that is not valid yet, reports whether the current certificates will expire before it becomes valid. */
export function checkValidityGap(
  sourceResult: SourceResult,
  currentLeaves: readonly Pick<LeafCertificate, 'notAfterMs'>[],
): SourceResult {
  if (sourceResult.ok || sourceResult.validAtMs === undefined) return sourceResult;
  const expiryMs = currentLeaves.reduce(
    (earliest, { notAfterMs }) => Math.min(earliest, notAfterMs),
    sourceResult.validAtMs,
  );
  // A certificate is still valid during its notAfter second.
  const leavesGap = expiryMs + 1000 < sourceResult.validAtMs;
  const outlook = leavesGap
    ? `The current certificate expires before that, at ${new Date(expiryMs).toISOString()}`
    : 'No action is needed: tls-rotator will write it then';
  return { ...sourceResult, message: `${sourceResult.message}. ${outlook}`, leavesGap };
}
