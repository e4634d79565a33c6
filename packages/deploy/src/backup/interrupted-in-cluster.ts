// Finds and removes what an interrupted restore has left in a namespace.
import { ColonnadeError } from '@colonnade/contracts';
import type { Installation } from '../installation.ts';
import { PARTS, SERVICES, THIRD_PARTY_SERVERS } from '../parts.ts';
import { getSecretName } from '../runtimes/kubernetes/root-key.ts';
import { getWorkloadRef } from '../runtimes/kubernetes/workloads.ts';
import { BACKUP_POD_LABEL, kubectl } from './pods.ts';
import { parseRestoreMark, RESTORE_MARK_KEY, type RestoreMark } from './restore-mark.ts';

export async function readClusterRestoreMark(site: Installation): Promise<RestoreMark | undefined> {
  const outputFlag = `--output=jsonpath={.data.${RESTORE_MARK_KEY}}`;
  return parseRestoreMark(
    atob(await kubectl(site, ['get', 'secret', 'operator', '--ignore-not-found', outputFlag])),
  );
}

/**
 * Deletes the workloads and volumes that hold part of a backup.
 * @param claims the namespace's volume claims, as `KIND/NAME`
 * @throws ColonnadeError `misconfigured` if the services may have used the volumes since
 */
export async function discardPartialRestore(site: Installation, claims: readonly string[]): Promise<void> {
  // A restore adds the services last. Their Secrets remain even if a GitOps tool has removed the workloads again.
  const traces = SERVICES.flatMap((service) => [
    getWorkloadRef(service),
    `secrets/${getSecretName(site, service)}`,
  ]);
  if (
    claims.length > 0 &&
    (await kubectl(site, ['get', ...traces, '--ignore-not-found', '--output=name'])) !== ''
  )
    throw new ColonnadeError(
      'misconfigured',
      `a restore to ${site.config.kubernetes} was interrupted, but the services' manifests have been applied there, so its volumes may have new data: name a new namespace as "kubernetes", or delete this one`,
    );
  site.print('deleting the volumes of the interrupted restore');
  const remove = (...targets: string[]) =>
    kubectl(site, ['delete', ...targets, '--ignore-not-found', '--cascade=foreground', '--timeout=180s']);
  await remove('pods', `--selector=${BACKUP_POD_LABEL}`);
  await remove(...THIRD_PARTY_SERVERS.map(getWorkloadRef));
  const ownClaimPattern = new RegExp(`/state-(?:${PARTS.join('|')})-\\d+$`, 'u');
  const ownClaims = claims.filter((claim) => ownClaimPattern.test(claim));
  if (ownClaims.length > 0) await remove(...ownClaims);
}
