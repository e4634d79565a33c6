// Names the Kubernetes Secrets that still hold an earlier or unprotected root key. Only the operator deletes them.
import { kubectl } from '../backup/pods.ts';
import type { Installation } from '../installation.ts';
import { getSecretName } from '../runtimes/kubernetes/root-key.ts';
import { getWorkloadRef } from '../runtimes/kubernetes/workloads.ts';

/** @throws ColonnadeError `unavailable`, including without the right to list Secrets */
export async function warnAboutUnusedKeys(site: Installation, activeSecret: string): Promise<void> {
  const names = await kubectl(site, ['get', 'secrets', '--output=name']);
  const unused =
    names.match(/(?<=\/)crypto-kms(?:-[0-9a-f]{12})?$/gmu)?.filter((name) => name !== activeSecret) ?? [];
  if (unused.length > 0) printWarning(site, unused);
}

/**
 * Warns only once the cluster has accepted these secrets. If someone applied files from the wrong folder, the key that
 * looks unused is the real one.
 */
export async function warnAboutUnusedKeysIfAccepted(
  site: Installation & { timeoutMs: number },
): Promise<void> {
  if (site.config.kubernetes === undefined) return;
  const limitedSite = {
    ...site,
    signal: AbortSignal.any([site.signal, AbortSignal.timeout(site.timeoutMs)]),
  };
  try {
    const activeSecret = getSecretName(site, 'crypto-kms');
    if (await isRootKeyRolledOut(limitedSite, activeSecret))
      await warnAboutUnusedKeys(limitedSite, activeSecret);
  } catch {
    // `doctor` requires neither kubectl nor the right to list Secrets.
  }
}

export async function isRootKeyRolledOut(site: Installation, secretName: string): Promise<boolean> {
  const { metadata, spec, status } = JSON.parse(
    await kubectl(site, ['get', getWorkloadRef('crypto-kms'), '--output=json']),
  );
  const volumes: { secret?: { secretName: string } }[] = spec.template.spec.volumes;
  return (
    volumes.some(({ secret }) => secret?.secretName === secretName) &&
    status.observedGeneration === metadata.generation &&
    [status.updatedReplicas, status.readyReplicas].every((count) => count > 0 && count === spec.replicas)
  );
}

function printWarning(site: Installation, names: readonly string[]): void {
  site.print(
    `warning: unused Secrets still hold root keys. Once crypto-kms has rolled out, delete them: kubectl -n ${site.config.kubernetes} delete secret ${names.join(' ')}`,
  );
}
