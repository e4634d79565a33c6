// Tells the operator when a copy of the root key is outdated, or may still be needed.
import { ColonnadeError } from '@colonnade/contracts';
import { kubectl } from '../backup/pods.ts';
import type { Installation } from '../installation.ts';
import { getSecretName } from '../runtimes/kubernetes/root-key.ts';
import { getWorkloadRef } from '../runtimes/kubernetes/workloads.ts';
import { listRootKeyIds } from './keys.ts';
import { isRootKeyRolledOut } from './unused-secrets.ts';

const CLUSTER_TIMEOUT_MS = 15_000;

/** Repeats for as long as the folder has both keys, because the run that changed the key may have been interrupted. */
export function adviseOnSafeCopy(site: Installation): string[] {
  if (new Set(listRootKeyIds(site)).size < 2) return [];
  return [
    `The root key has changed, so your safe copy of the secrets is outdated: its key cannot restore new backups. Copy ${site.secrets.path('')} again, and keep the old key for earlier backups.`,
  ];
}

/**
 * Returns the way back to the plain key, unless crypto-kms is known to run with the protected one.
 * @throws ColonnadeError `conflict` if it is known not to
 */
export async function checkPlainKeyDeletion(site: Installation): Promise<string[]> {
  const signal = AbortSignal.any([site.signal, AbortSignal.timeout(CLUSTER_TIMEOUT_MS)]);
  // `deploy files` requires neither kubectl nor SSH.
  const isRunning = site.config.kubernetes
    ? await isProtectedKeyRolledOut({ ...site, signal }).catch(() => undefined)
    : undefined;
  if (isRunning) return [];
  if (isRunning === false)
    throw new ColonnadeError(
      'conflict',
      'nothing was changed: crypto-kms is not running with the protected key yet. Run this without --delete-plain-key, apply the files, and wait for the rollout',
    );
  return [
    `This command could not check that crypto-kms runs with the protected key. If it cannot decrypt that key, your recovery key can: age -d -i FILE ${site.secrets.path('root-key.age')}`,
  ];
}

/** Protecting a key doesn't rename its Secret, so this also checks which files the pods were started with. */
async function isProtectedKeyRolledOut(site: Installation): Promise<boolean> {
  const name = getSecretName(site, 'crypto-kms');
  if (!(await isRootKeyRolledOut(site, name))) return false;
  const { data } = JSON.parse(await kubectl(site, ['get', 'secret', name, '--output=json']));
  const { spec } = JSON.parse(await kubectl(site, ['get', getWorkloadRef('crypto-kms'), '--output=json']));
  return (
    '0.root-key.id' in data && atob(data.digest) === spec.template.metadata.annotations['colonnade/files']
  );
}
