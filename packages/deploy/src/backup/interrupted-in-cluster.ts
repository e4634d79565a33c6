// Finds and removes what an interrupted restore has left in a namespace.
import { ColonnadeError } from '@colonnade/contracts';
import type { Installation } from '../installation.ts';
import { EVENTS_WORKLOAD, PARTS, SERVICES, THIRD_PARTY_SERVERS } from '../parts.ts';
import { PROVISIONER_NAME } from '../runtimes/kubernetes/upgrade-order.ts';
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
 * @throws ColonnadeError `misconfigured` if the services were added since, unless `replace` is set
 */
export async function discardPartialRestore(
  site: Installation,
  claims: readonly string[],
  replace: boolean,
): Promise<void> {
  const services = [...SERVICES.map(getWorkloadRef), getWorkloadRef(EVENTS_WORKLOAD)];
  if (!replace && (await kubectl(site, ['get', ...services, '--ignore-not-found', '--output=name'])) !== '')
    throw new ColonnadeError(
      'misconfigured',
      `the manifests were applied to ${site.config.kubernetes} after a restore was interrupted, so its volumes may have new data. Stop any tool that applies them, and add --replace to delete the volumes and start over`,
    );
  site.print('deleting the volumes of the interrupted restore');
  const remove = (...targets: string[]) =>
    kubectl(site, ['delete', ...targets, '--ignore-not-found', '--cascade=foreground', '--timeout=180s']);
  await remove('pods', `--selector=${BACKUP_POD_LABEL}`);
  await remove(`deployments/${PROVISIONER_NAME}`, ...services, ...THIRD_PARTY_SERVERS.map(getWorkloadRef));
  const ownClaimPattern = new RegExp(`/state-(?:${PARTS.join('|')})-\\d+$`, 'u');
  const ownClaims = claims.filter((claim) => ownClaimPattern.test(claim));
  if (ownClaims.length > 0) await remove(...ownClaims);
}
