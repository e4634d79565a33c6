// The program of the provisioning pod.
import { realpathSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { VERSION } from '@colonnade/service-kit/version';
import { provision } from '../../apply.ts';
import { openInstallation } from '../../installation.ts';
import { listRunningProcesses } from '../../servers/nats.ts';
import { getErrorMessage } from '../../text.ts';
import { POD_CONFIG_FILE } from './pods.ts';
import { createUpgradeOrderServer, PROVISION_PORT } from './upgrade-order.ts';

const POLL_INTERVAL_MS = 5000;

/** The kubelet gives each version of a Secret its own folder, so resolving the link avoids a mix of two versions. */
const openSite = () =>
  openInstallation(realpathSync(POD_CONFIG_FILE), {
    version: VERSION,
    signal: new AbortController().signal,
    print: console.error,
    createSecrets: false,
  });

/**
 * Provisions whenever the Secret comes to match this pod's manifest. That can happen more than once, because the pod
 * outlives a change that failed halfway and was taken back. The pod is ready once it listens.
 */
export async function runProvisioner(): Promise<never> {
  process.once('SIGTERM', () => process.exit());
  const server = createUpgradeOrderServer(VERSION, () => listRunningProcesses(openSite()));
  let isDone = false;
  const reconcile = async () => {
    const site = openSite();
    if (site.secrets.find('digest') !== process.env.FILES_DIGEST)
      throw new Error(
        `The Secret "operator" was not written with this pod's manifest: apply both from one run.`,
      );
    if (!isDone) await provision(site);
    isDone = true;
    if (!server.listening) server.listen(PROVISION_PORT);
    return 'Provisioning is complete.';
  };
  for (let lastStatus = ''; ; await sleep(POLL_INTERVAL_MS)) {
    const status = await reconcile().catch((error: unknown) => {
      isDone = false;
      return getErrorMessage(error);
    });
    if (status !== lastStatus) console.error(status);
    lastStatus = status;
  }
}
