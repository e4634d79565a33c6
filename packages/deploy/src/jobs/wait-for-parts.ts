import { STATE_FOLDER_SERVICES } from '../backup/manifest.ts';
import { isInsideCluster } from '../backup/status.ts';
import { type Installation, listInstances } from '../installation.ts';
import { tryUntilTimeout } from '../retry.ts';
import { probeInstance } from '../servers/probe.ts';

const TIMEOUT_MS = 120_000;

/**
 * Gives the parts time to start, because a timer makes up for a missed backup as soon as its host boots, and network
 * policies may take a while to admit a new pod. After two minutes, the backup goes ahead and reports what it
 * cannot do.
 */
export async function waitForPartsInJob(site: Installation): Promise<void> {
  if (site.jobHost === undefined && !isInsideCluster(site)) return;
  // Another host may be down permanently.
  const instances = listInstances(site, ['nats', 'exchange', 'pillar-api', ...STATE_FOLDER_SERVICES]).filter(
    ({ host }) => host === (site.jobHost ?? host),
  );
  const probeAll = () => Promise.all(instances.map((instance) => probeInstance(site, instance)));
  if ((await tryUntilTimeout(site, 0, probeAll)) === undefined) return;
  site.print('waiting for the services to start');
  await tryUntilTimeout(site, TIMEOUT_MS, probeAll, 2000);
}
