import type { Installation } from '../installation.ts';
import { remember, requireOwnCluster } from './kubernetes.ts';
import { LAST_PROVEN, type Manifest, verifyBackup } from './manifest.ts';
import { type Proof, proveBackup } from './prove.ts';

/**
 * Proves a backup on this machine, and tells `doctor`. It changes nothing else.
 * @throws ColonnadeError as `verifyBackup`, `proveBackup` and `rememberProven`
 */
export async function drillBackup(site: Installation, dir: string): Promise<Proof & { created_at: string }> {
  const manifest = await verifyBackup(dir);
  const proof = await proveBackup(site, dir, manifest);
  await rememberProven(site, manifest);
  return { created_at: manifest.created_at, ...proof };
}

/** Tells `doctor` the moment of the newest proven backup. @throws ColonnadeError `misconfigured` or `unavailable`, from Kubernetes */
export async function rememberProven(site: Installation, { created_at }: Manifest): Promise<void> {
  const { secrets } = site;
  if (!secrets.has(LAST_PROVEN) || secrets.get(LAST_PROVEN) < created_at)
    secrets.put(LAST_PROVEN, created_at);
  if (!site.description.kubernetes) return;
  site.say('the backup is whole; telling the CronJob doctor');
  await requireOwnCluster(site);
  await remember(site, LAST_PROVEN, secrets.get(LAST_PROVEN));
}
