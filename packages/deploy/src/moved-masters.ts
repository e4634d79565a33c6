import { globSync } from 'node:fs';
import type { Installation } from './installation.ts';
import { getBridgeAddress } from './masters.ts';
import { readMasterOptions } from './migrations.ts';
import { isRehearsal } from './rehearsal.ts';

type BridgeAddress = { host?: string; port?: number; sentinel?: { hosts: readonly string[] } };

const formatAddress = ({ host, port, sentinel }: BridgeAddress): string =>
  sentinel ? `the Sentinels at ${sentinel.hosts.toSorted().join(', ')}` : `${host}:${port}`;

/**
 * Names each master whose options in this folder point at another address than the installation's. A rehearsal names
 * none, because they belong with production.
 */
export function adviseOnMovedMasters(site: Installation): string[] {
  if (isRehearsal(site)) return [];
  const current = formatAddress(getBridgeAddress(site));
  return globSync('*', { cwd: site.secrets.path('masters') })
    .sort()
    .flatMap((id) => {
      const former = findFormerAddress(site, id);
      if (former === undefined || former === current) return [];
      return `The master ${id} is set up for ${former}, but the address changes to ${current}, so its pillars will fail. Once the installation is running, run "colonnade deploy master ${id} --installer FILE", and run that file on the master (docs/salt/salt-master.md#update-the-connection).`;
    });
}

/** A damaged file must not stop a restore. */
function findFormerAddress({ secrets }: Installation, id: string): string | undefined {
  try {
    return formatAddress(readMasterOptions(secrets, id) as BridgeAddress);
  } catch {
    return undefined;
  }
}
