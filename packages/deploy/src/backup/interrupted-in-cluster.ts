// Finds what an interrupted restore has left in a namespace, and moves it out of the way.
import path from 'node:path';
import { ColonnadeError } from '@colonnade/contracts';
import { getStateDir, type Installation } from '../installation.ts';
import { PARTS, type Part, SERVICES, STATE_ROOT, THIRD_PARTY_SERVERS } from '../parts.ts';
import { readOutput } from '../program.ts';
import { getSecretName } from '../runtimes/kubernetes/root-key.ts';
import { VOLUME_OWNER_FILE } from '../runtimes/kubernetes/start.ts';
import { getWorkloadRef } from '../runtimes/kubernetes/workloads.ts';
import { BACKUP_POD_LABEL, kubectl, startVolumePod } from './pods.ts';
import { parseRestoreMark, RESTORE_MARK_KEY, type RestoreMark } from './restore-mark.ts';

export async function readClusterRestoreMark(site: Installation): Promise<RestoreMark | undefined> {
  const outputFlag = `--output=jsonpath={.data.${RESTORE_MARK_KEY}}`;
  return parseRestoreMark(
    atob(await kubectl(site, ['get', 'secret', 'operator', '--ignore-not-found', outputFlag])),
  );
}

/**
 * Removes the servers, and moves the data aside on each volume. Nothing proves that the data was never used, so it is
 * not deleted. Keeping the claims also suits static volumes, which would not bind to new ones.
 * @param claims the namespace's volume claims, as `KIND/NAME`
 * @throws ColonnadeError `misconfigured` if there are signs that the services have used the volumes since
 */
export async function setAsidePartialRestore(site: Installation, claims: readonly string[]): Promise<void> {
  if (claims.length > 0 && (await hasTracesOfServices(site, claims)))
    throw new ColonnadeError(
      'misconfigured',
      `a restore to ${site.config.kubernetes} was interrupted, but the services' manifests have been applied there, so its volumes may have new data: name a new namespace as "kubernetes". See docs/operate/backup.md#if-a-restore-is-interrupted`,
    );
  const remove = (...targets: string[]) =>
    kubectl(site, ['delete', ...targets, '--ignore-not-found', '--timeout=180s']);
  const asideDir = `${STATE_ROOT}/replaced-${new Date().toISOString().replaceAll(':', '')}`;
  site.print(`moving the data of the interrupted restore to ${asideDir} on each volume`);
  await remove('pods', `--selector=${BACKUP_POD_LABEL}`);
  // In the foreground, kubectl waits for the pods too.
  await remove(...THIRD_PARTY_SERVERS.map(getWorkloadRef), '--cascade=foreground');
  for (const part of PARTS) {
    for (const claim of filterClaims(claims, part)) {
      // A pending claim has no data, and may name a storage class that the operator has corrected since.
      if ((await kubectl(site, ['get', claim, '--output=jsonpath={.status.phase}'])) === 'Pending') {
        await remove(claim);
        continue;
      }
      await using pod = await startVolumePod(site, path.posix.basename(claim));
      const script = `for entry in ${getStateDir(site, part)} ${VOLUME_OWNER_FILE}; do
  if [ -e $entry ]; then mkdir -p -m 700 ${asideDir}; mv $entry ${asideDir}; fi
done`;
      await readOutput(pod.start(script));
    }
  }
}

const filterClaims = (claims: readonly string[], part: Part): string[] =>
  claims.filter((claim) => new RegExp(`/state-${part}-\\d+$`, 'u').test(claim));

/** A restore adds the services last. Only crypto-kms's workload creates its claim, which outlives the manifests. */
async function hasTracesOfServices(site: Installation, claims: readonly string[]): Promise<boolean> {
  if (filterClaims(claims, 'crypto-kms').length > 0) return true;
  const objects = SERVICES.flatMap((service) => [
    getWorkloadRef(service),
    `secrets/${getSecretName(site, service)}`,
  ]);
  return (await kubectl(site, ['get', ...objects, '--ignore-not-found', '--output=name'])) !== '';
}
