// The backup that `apply` takes before an upgrade, which is the only way back.
import { hostname } from 'node:os';
import { ColonnadeError, shellQuote } from '@colonnade/contracts';
import { writeBackup } from '../backup/create.ts';
import { isAuditLogCopy } from '../hosts/audit-roles.ts';
import type { InstalledInstance } from '../hosts/installed.ts';
import { type Installation, listHostsRunningPart } from '../installation.ts';
import type { Part } from '../parts.ts';
import { getErrorMessage } from '../text.ts';
import { UPGRADE_PAGE, type Upgrade } from './plan.ts';

const nameInstalledVersion = ({ from }: Upgrade): string => from ?? 'the installed release';

/** Says where the backup is, and how to use it. */
export function describeWayBack(upgrade: Upgrade): string {
  const { dir, machine } = upgrade.backup;
  const place = machine === hostname() ? dir : `${dir} on ${machine}`;
  return `The backup from before the upgrade is in ${place}. To go back, run "colonnade backup restore ${shellQuote(dir)} --replace" with the CLI of ${nameInstalledVersion(upgrade)}, which loses every later change (${UPGRADE_PAGE}#roll-back).`;
}

/**
 * The backup isn't recorded for `health`, because it stays next to its key.
 * @throws ColonnadeError `unavailable`
 */
export async function backUpBeforeUpgrade(
  site: Installation,
  upgrade: Upgrade,
  installed: readonly InstalledInstance[],
): Promise<void> {
  const { dir } = upgrade.backup;
  site.print(`backing up ${nameInstalledVersion(upgrade)} to ${dir}`);
  const installedSite = { ...withInstalledPlacement(site, installed), version: upgrade.from ?? site.version };
  await writeBackup(installedSite, dir, async () => {}).catch((cause: unknown) => {
    if (site.signal.aborted) throw cause;
    throw new ColonnadeError(
      'unavailable',
      `nothing was changed, because the backup before the upgrade failed: ${getErrorMessage(cause)}. Fix that, and apply again. To repair the hosts first, apply with the CLI of ${nameInstalledVersion(upgrade)}`,
      { cause },
    );
  });
}

/** colonnade.yaml may already move a service or add the exchange, but the data is still where it was. */
function withInstalledPlacement(site: Installation, installed: readonly InstalledInstance[]): Installation {
  const listInstalled = (part: Part) => installed.filter((instance) => instance.part === part);
  const logs = listInstalled('audit-sink');
  // The position in this list tells the two logs apart.
  const logHosts = listHostsRunningPart(site, 'audit-sink').map(
    (host, index) => logs.find((log) => isAuditLogCopy(log) === index > 0)?.host ?? host,
  );
  const instances = {
    ...site.config.instances,
    'audit-sink': logHosts,
    'hook-runner': listInstalled('hook-runner').map(({ host }) => host),
  };
  const exchange = listInstalled('exchange').length > 0;
  return { ...site, config: { ...site.config, instances, exchange } };
}
