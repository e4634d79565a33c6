import { ColonnadeError } from '@colonnade/contracts';
import type { Installation } from '../installation.ts';
import { messageOf } from '../text.ts';
import { remember, requireOwnCluster } from './kubernetes.ts';
import { LAST_PROVEN, type Manifest, readManifest, verifyFiles } from './manifest.ts';
import { type Proof, proveBackup } from './prove.ts';
import { requireRootKey } from './root-keys.ts';

/**
 * Proves a backup on this machine, and tells `doctor`. Nothing else changes.
 * @throws ColonnadeError as `readManifest`, `requireRootKey`, `proveOrRetract` and `rememberProven`
 */
export async function drillBackup(site: Installation, dir: string): Promise<Proof & { created_at: string }> {
  const manifest = await readManifest(dir);
  await requireRootKey(site, dir, manifest);
  const proof = await proveOrRetract(site, dir, manifest);
  await rememberProven(site, manifest);
  return { created_at: manifest.created_at, ...proof };
}

/** A proven backup that is damaged now loses its proof. @throws ColonnadeError as `verifyFiles` and `proveBackup` */
export async function proveOrRetract(site: Installation, dir: string, manifest: Manifest): Promise<Proof> {
  try {
    await verifyFiles(dir, manifest);
    return await proveBackup(site, dir, manifest);
  } catch (thrown) {
    const isDamaged = thrown instanceof ColonnadeError && thrown.code === 'unprocessable';
    // The damage is the news, also when the cluster is gone.
    if (isDamaged && site.secrets.find(LAST_PROVEN) === manifest.created_at)
      await tellDoctor(site, '').catch((failed) => site.say(`doctor was not told: ${messageOf(failed)}`));
    throw thrown;
  }
}

/** Tells `doctor` the moment of the newest proven backup. @throws ColonnadeError `misconfigured` or `unavailable`, from Kubernetes */
export async function rememberProven(site: Installation, { created_at }: Manifest): Promise<void> {
  const last = site.secrets.find(LAST_PROVEN) ?? '';
  await tellDoctor(site, last < created_at ? created_at : last);
}

async function tellDoctor(site: Installation, moment: string): Promise<void> {
  site.secrets.put(LAST_PROVEN, moment);
  if (!site.description.kubernetes) return;
  site.say('telling the CronJob doctor');
  await requireOwnCluster(site);
  await remember(site, LAST_PROVEN, moment);
}
