// Gives a working process new files, with as little disturbance as it allows.
import { getInstanceName, type Installation, type Instance } from '../installation.ts';
import { getConfigDir, isNats } from '../parts.ts';
import { reloadCertificate } from '../servers/certificate.ts';
import { demoteRedis } from '../servers/redis.ts';
import { renderPathExport } from '../shipped/path-export.ts';
import {
  buildRecordDigestScript,
  type DesiredInstanceState,
  getHostRuntime,
  installInstance,
  writeDesiredInstanceState,
} from './install.ts';
import type { InstalledInstance } from './installed.ts';
import { runOnHost } from './shell.ts';

/**
 * Reloads a process if it can. Otherwise the process hands over its duties, and then restarts.
 * @returns the action taken, or undefined if nothing changed
 */
export async function updateInstance(
  site: Installation,
  instance: Instance,
  desired: DesiredInstanceState,
  current: InstalledInstance | undefined,
): Promise<'restarted' | 'reloaded' | undefined> {
  if (desired.canReload) {
    if (!(await writeDesiredInstanceState(site, instance, desired, [buildReloadScript(site, instance)])))
      return undefined;
    const pem = desired.files['tls.crt'] ?? '';
    const failure =
      pem === current?.files['tls.crt'] ? undefined : await reloadCertificate(site, instance, pem);
    if (failure === undefined) {
      await runOnHost(site, instance.host, buildRecordDigestScript(instance, desired));
      return 'reloaded';
    }
    site.print(`${instance.host}: ${getInstanceName(instance)} did not reload its certificate (${failure})`);
  }
  const isPlanned = site.isCluster && current !== undefined && current.started !== desired.digest;
  const beforeRestart = isPlanned ? await handOver(site, instance) : undefined;
  return (await installInstance(site, instance, desired, beforeRestart)) ? 'restarted' : undefined;
}

/** @returns a script that completes the handover on the host, if one is needed */
async function handOver(site: Installation, { part, host }: Instance): Promise<string | undefined> {
  if (part === 'redis') await demoteRedis(site, host);
  // In lame duck mode, NATS passes on what it leads, and only then drops its clients. It ignores SIGTERM meanwhile.
  return isNats(part) ? getHostRuntime(site, host).signal?.(part, 'USR2') : undefined;
}

/**
 * Only NATS reloads on a signal; the other servers are told through their own protocols. This tests its configuration
 * first, because NATS keeps the old one and still looks ready if it cannot parse the new one.
 */
function buildReloadScript(site: Installation, { part, host }: Instance): string {
  if (!isNats(part)) return '';
  const test = `${renderPathExport(site, host, 'nats-server')}nats-server -t -c ${getConfigDir(part)}/nats.conf >&2`;
  return `${test}; ${getHostRuntime(site, host).signal?.(part, 'HUP')}`;
}
