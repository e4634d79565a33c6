import { FINALIZER, ingressTlsPath, MERGE_PATCH, undefinedIfNotFound } from './kube/client.ts';
import type { RolloutResult } from './nodes/plan-node.ts';
import { hasLeftoverNodeWork, type ReconcileDeps } from './reconcile-pass.ts';
import type { SecretChange } from './record/recorder.ts';
import { deleteOwnedSecret } from './secrets/write-target.ts';
import { type IngressTls, type IngressTlsSpec, isNodeWorkAllowed, parseSpec } from './spec.ts';
import type { IngressTlsStatus } from './status.ts';

/** The delay between attempts to reach a node that is blocking a deletion. */
const RETRY_MS = 5000;

/**
 * Cleans up after a deleted IngressTLS. It first finishes any node in progress, then deletes the Secrets that we
 * created if the spec asks for that. Other Secrets are left alone.
 * @returns the milliseconds until the next check
 */
export async function finalizeDeletedIngressTls(ingress: IngressTls, deps: ReconcileDeps): Promise<number> {
  const { metadata } = ingress;
  if (!metadata.finalizers?.includes(FINALIZER)) return deps.resyncMs;
  const spec = tryParseSpec(ingress);
  const unfinishedRollout = spec === undefined ? undefined : await finishNodes(ingress, spec, deps);
  if (unfinishedRollout !== undefined) {
    deps.telemetry.deletionBlocked({ name: metadata.name, message: unfinishedRollout.message });
    return Math.max(unfinishedRollout.requeueMs ?? 0, RETRY_MS);
  }
  if (spec?.deletionPolicy === 'Delete') await deleteOwnedSecrets(ingress, spec, () => true, deps);
  const finalizers = metadata.finalizers.filter((name) => name !== FINALIZER);
  const body = { metadata: { resourceVersion: metadata.resourceVersion, finalizers } };
  await deps.client
    .request('PATCH', ingressTlsPath(metadata.name), { body, type: MERGE_PATCH })
    .catch(undefinedIfNotFound);
  deps.sync.forget(metadata.uid);
  deps.roller.forget(metadata.uid);
  deps.hostChecker.forget(metadata.uid);
  await deps.recorder.removed(ingress);
  return deps.resyncMs;
}

/**
 * Parses the spec without checking permissions, because a spec that is no longer allowed may have left Secrets behind.
 * Returns undefined for an invalid spec, which cannot have created any.
 */
function tryParseSpec(ingress: IngressTls): IngressTlsSpec | undefined {
  try {
    return parseSpec(ingress);
  } catch {
    return undefined;
  }
}

/** @returns the unfinished rollout, or undefined if there is nothing to wait for */
async function finishNodes(
  ingress: IngressTls,
  spec: IngressTlsSpec,
  { allowed, roller, stop }: ReconcileDeps,
): Promise<RolloutResult | undefined> {
  const { apiServerOIDC: oidc } = spec;
  const status = (ingress.status ?? {}) as IngressTlsStatus;
  if (!oidc.enabled && !hasLeftoverNodeWork(spec, status, allowed)) return undefined;
  if (!isNodeWorkAllowed(oidc, allowed)) return undefined;
  const jobDefaults = { source: undefined, servedSinceMs: undefined, onProgress: async () => {} };
  const job = { ingress, oidc, status, ...jobDefaults, finishOnly: true, isOutdated: () => false, stop };
  const result = await roller.roll(job);
  return result.unfinished ? result : undefined;
}

/** Deletes the Secrets that were created for this IngressTLS in the selected namespaces. */
export async function deleteOwnedSecrets(
  ingress: IngressTls,
  { secretName }: IngressTlsSpec,
  shouldDelete: (namespace: string) => boolean,
  { client, watches, recorder }: ReconcileDeps,
): Promise<void> {
  const secrets = watches.watchSecrets(secretName);
  await secrets.waitUntilListed();
  const { uid: owner } = ingress.metadata;
  const deletions: SecretChange[] = [];
  for (const [key, existing] of [...secrets.entries()]) {
    const namespace = key.split('/', 1)[0] as string;
    if (existing.createdFor !== owner || !shouldDelete(namespace)) continue;
    if (await deleteOwnedSecret(client, { namespace, secretName, existing, owner }))
      deletions.push({ namespace, outcome: 'deleted' });
  }
  await recorder.secretsChanged(ingress, secretName, deletions);
}
