// Tells the operator about the effects of a restore before it changes anything.
import { formatQuantity } from '@colonnade/contracts';
import { DAY_MS } from '@colonnade/contracts/time';
import { detectOtherCluster } from '../folder-copy/cluster.ts';
import { type Installation, isBootstrapTokenRetired } from '../installation.ts';
import { adviseOnMovedMasters } from '../moved-masters.ts';
import { adoptProduction, isRehearsal, settleRehearsal, warnAboutRehearsal } from '../rehearsal.ts';
import { findApiUrl } from '../servers/http.ts';
import { describeLaterChanges } from './later-changes.ts';
import { readManifest } from './manifest.ts';

const API_TIMEOUT_MS = 3000;
const MINUTE_MS = 60_000;
const AGE_UNITS_MS = { day: DAY_MS, hour: 60 * MINUTE_MS };

/**
 * Decides whether the restore is a rehearsal, and prints what it will undo and which masters it will cut off. Call it
 * before the operator is asked to confirm.
 * @throws ColonnadeError `misconfigured` if the operator has to decide that
 */
export async function announceRestore(
  site: Installation,
  dir: string,
  options: { replace: boolean; rehearsal: boolean },
): Promise<void> {
  // The restore itself reports a folder that is not a backup.
  const manifest = await readManifest(dir).catch(() => undefined);
  adoptProduction(site, manifest?.production);
  await detectOtherCluster(site, dir);
  if (manifest) settleRehearsal(site, manifest, options.rehearsal);
  warnAboutRehearsal(site);
  if (manifest === undefined) return;
  const createdAt = manifest.created_at;
  const age = `this backup is ${formatAge(Date.now() - Date.parse(createdAt))} old (${createdAt})`;
  if (isRehearsal(site)) return site.print(age);
  site.print(
    `warning: ${age}, and the restore undoes every later change. A secret that was rotated since then gets its old value back, and Salt will deploy that value to the minions. To prevent that, stop salt-master until you have set those secrets again. Tokens that were revoked since then work again, so revoke them again`,
  );
  const changes = (options.replace || site.isProduction) && (await askReplacedInstallation(site, createdAt));
  if (changes) site.print(changes);
  for (const step of adviseOnMovedMasters(site)) site.print(step);
}

function formatAge(ms: number): string {
  const [unit, size] = Object.entries(AGE_UNITS_MS).find(([, unitMs]) => ms >= 2 * unitMs) ?? [
    'minute',
    MINUTE_MS,
  ];
  return ms >= size ? formatQuantity(Math.floor(ms / size), unit) : 'less than a minute';
}

async function askReplacedInstallation(original: Installation, since: string): Promise<string | undefined> {
  const site = { ...original, timeoutMs: API_TIMEOUT_MS };
  // Asking would generate these files, and new ones are of no use to a running installation.
  const hasToken = isBootstrapTokenRetired(site) || site.secrets.has('admin-token');
  if (!hasToken || !site.secrets.has('ca.crt')) return undefined;
  return await describeLaterChanges(site, await findApiUrl(site), since).catch(() => undefined);
}
