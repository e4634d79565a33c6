import { CONFIRM } from './kube/client.ts';
import { type PassDeps, syncJobFor } from './pass.ts';
import { confirmCommand } from './remedies.ts';
import { findLoss, isFingerprintOf, type Leaf, readLeaf } from './rules/replacement.ts';
import { readSource, type SourceResult } from './source.ts';
import type { IngressTls, Spec } from './spec.ts';
import type { Status } from './status.ts';

/**
 * Reads the source. If existing clients might reject its new certificate, the certificate is held back until someone
 * confirms it. `status.source` records the last accepted certificate, so a later edit to a target does not block
 * anything. Targets that appear later are checked individually during the sync. A certificate that is not valid yet is
 * checked right away, so that operators have time to react.
 * @throws ColonnadeError from `readSource` and `syncJobFor`
 */
export async function readConfirmedSource(
  ingress: IngressTls,
  spec: Spec,
  deps: Pick<PassDeps, 'client' | 'watches' | 'allowed'>,
): Promise<SourceResult> {
  const found = await readSource(deps.client, spec);
  const source = found.ok ? found.source : found.coming;
  if (source === undefined) return found;
  const { name, annotations } = ingress.metadata;
  const { leafFingerprint, crt } = source.facts;
  const passed = (ingress.status as Status | undefined)?.source?.fingerprint;
  const given = annotations?.[CONFIRM];
  const isAccepted = leafFingerprint === passed || isFingerprintOf(given ?? '', leafFingerprint);
  if (found.ok && isAccepted) return found;
  const job = await syncJobFor(ingress, spec, source, deps);
  if (typeof job === 'string') return { ok: false, reason: 'NotPermitted', message: job };
  const held = job.selection.targets
    .filter((namespace) => job.rivalIn(namespace) === undefined)
    .flatMap((namespace) => job.targets.get(namespace)?.leaf ?? []);
  // Before the first rotation, compare against the certificates in all targets.
  const ours = held.find(({ fingerprint }) => fingerprint === passed);
  const present = ours === undefined ? held : [ours];
  const next = isAccepted ? undefined : readLeaf(crt);
  const loss = next && findLoss(present, next);
  if (loss === undefined) return judgeWait(found, present);
  const mismatch =
    given === undefined ? '' : ` The annotation ${CONFIRM} is not this certificate's fingerprint.`;
  const confirm = confirmCommand(name, leafFingerprint);
  const message = `${loss}. Nothing was written.${mismatch} Correct the source, or confirm it: ${confirm}`;
  return { ok: false, reason: 'SourceUnconfirmed', message };
}

/** For a source that is not valid yet, reports whether the current certificates will expire before it becomes valid. */
export function judgeWait(found: SourceResult, present: readonly Pick<Leaf, 'notAfterMs'>[]): SourceResult {
  if (found.ok || found.validAtMs === undefined) return found;
  const endMs = present.reduce((first, { notAfterMs }) => Math.min(first, notAfterMs), found.validAtMs);
  // A certificate is still valid during its notAfter second.
  const leavesGap = endMs + 1000 < found.validAtMs;
  const outlook = leavesGap
    ? `The current certificate expires before that, at ${new Date(endMs).toISOString()}`
    : 'No action is needed: tls-rotator will write it then';
  return { ...found, message: `${found.message}. ${outlook}`, leavesGap };
}
