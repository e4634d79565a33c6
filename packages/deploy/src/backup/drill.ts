import { ColonnadeError } from '@colonnade/contracts';
import type { Installation } from '../installation.ts';
import { remember, requireOwnCluster } from './kubernetes.ts';
import { LAST_PROVEN, type Manifest, readManifest, verifyBackup } from './manifest.ts';
import { type Proof, proveBackup } from './prove.ts';

/**
 * Proves a backup on this machine, and tells `doctor`. A proven backup that is damaged now loses its proof. Nothing else changes.
 * @throws ColonnadeError as `verifyBackup`, `proveBackup` and `rememberProven`
 */
export async function drillBackup(site: Installation, dir: string): Promise<Proof & { created_at: string }> {
  const manifest = await readManifest(dir);
  const { created_at } = manifest;
  try {
    const proof = await proveBackup(site, dir, await verifyBackup(dir));
    await rememberProven(site, manifest);
    return { created_at, ...proof };
  } catch (thrown) {
    const isDamaged = thrown instanceof ColonnadeError && thrown.code === 'unprocessable';
    if (isDamaged && lastProven(site) === created_at) await tellDoctor(site, '');
    throw thrown;
  }
}

/** Tells `doctor` the moment of the newest proven backup. @throws ColonnadeError `misconfigured` or `unavailable`, from Kubernetes */
export async function rememberProven(site: Installation, { created_at }: Manifest): Promise<void> {
  const last = lastProven(site);
  await tellDoctor(site, last < created_at ? created_at : last);
}

/** Empty if there is none. */
function lastProven({ secrets }: Installation): string {
  return secrets.has(LAST_PROVEN) ? secrets.get(LAST_PROVEN) : '';
}

async function tellDoctor(site: Installation, moment: string): Promise<void> {
  site.secrets.put(LAST_PROVEN, moment);
  if (!site.description.kubernetes) return;
  site.say('telling the CronJob doctor');
  await requireOwnCluster(site);
  await remember(site, LAST_PROVEN, moment);
}
