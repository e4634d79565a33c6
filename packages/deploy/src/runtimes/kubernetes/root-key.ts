// The Secret that holds the root key, and the copies that a change of the key leaves behind.
import type { Installation } from '../../installation.ts';
import type { Part } from '../../parts.ts';
import { findKeyId, getRootKeyId } from '../../root-key/keys.ts';
import { listLeftoverPlainKeys } from '../../root-key/protect.ts';

/** These annotations keep Argo CD and Flux from deleting an object. */
export const NO_PRUNE_ANNOTATIONS = {
  'argocd.argoproj.io/sync-options': 'Prune=false,Delete=false',
  'kustomize.toolkit.fluxcd.io/prune': 'disabled',
};

/** crypto-kms's Secret is named after the root key, so that files with another key cannot overwrite it. */
export const getSecretName = (site: Installation, part: Part): string =>
  part === 'crypto-kms' ? `${part}-${getRootKeyId(site)}` : part;

/** Applying never deletes a root key, so the operator has to. */
export function warnAboutPreviousKeys(site: Installation): void {
  const oldId = findKeyId(site, 'old-root-key');
  const isRotating = oldId !== undefined && oldId !== getRootKeyId(site);
  const isProtecting = site.config.root_key !== undefined && site.recoveryKey !== undefined;
  if (!isRotating && !isProtecting && listLeftoverPlainKeys(site).length === 0) return;
  site.print(
    `warning: the cluster may still hold an earlier or unprotected root key. Once every crypto-kms pod runs with these files, delete it: kubectl -n ${site.config.kubernetes} delete secret --ignore-not-found crypto-kms${isRotating ? ` crypto-kms-${oldId}` : ''}`,
  );
}
