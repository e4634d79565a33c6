import { CONFIRM } from './kube/client.ts';
import { type PassDeps, syncJobFor } from './pass.ts';
import { findLoss, readLeaf } from './rules/replacement.ts';
import { readSource, type SourceResult } from './source.ts';
import type { IngressTls, Spec } from './spec.ts';
import type { Status } from './status.ts';

/**
 * Reads the source. A new certificate that clients of the present one may refuse is refused, until a person confirms it.
 * `status.source` names the last certificate that passed, so a target that somebody changes later holds up nothing.
 * @throws ColonnadeError as `readSource` and `syncJobFor`
 */
export async function readConfirmedSource(
  ingress: IngressTls,
  spec: Spec,
  deps: Pick<PassDeps, 'client' | 'watches' | 'allowed'>,
): Promise<SourceResult> {
  const found = await readSource(deps.client, spec);
  if (!found.ok) return found;
  const { name, annotations } = ingress.metadata;
  const { leafFingerprint, crt } = found.source.facts;
  const passed = (ingress.status as Status | undefined)?.source?.fingerprint;
  if (leafFingerprint === passed || leafFingerprint === annotations?.[CONFIRM]) return found;
  const job = await syncJobFor(ingress, spec, found.source, deps);
  if (typeof job === 'string') return { ok: false, reason: 'NotPermitted', message: job };
  const held = job.selection.targets
    .filter((namespace) => job.rivalIn(namespace) === undefined)
    .flatMap((namespace) => job.targets.get(namespace)?.leaf ?? []);
  // Before the first rotation, every certificate in a target counts.
  const ours = held.find(({ fingerprint }) => fingerprint === passed);
  const next = readLeaf(crt);
  const loss = next && findLoss(ours === undefined ? held : [ours], next);
  if (loss === undefined) return found;
  const confirm = `kubectl annotate ingresstls ${name} ${CONFIRM}=${leafFingerprint} --overwrite`;
  const message = `${loss}. Nothing is written. Correct the source, or confirm it: ${confirm}`;
  return { ok: false, reason: 'SourceUnconfirmed', message };
}
