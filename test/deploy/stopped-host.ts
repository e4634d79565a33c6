// A host that has an installation's files and some data. Nothing runs there, which spares a whole `deploy apply`.
import {
  computeDesiredInstanceState,
  writeDesiredInstanceState,
} from '../../packages/deploy/src/hosts/install.ts';
import {
  createMissingSecrets,
  writeMissingInstallationMarkers,
} from '../../packages/deploy/src/hosts/prepare.ts';
import { listInstances, openInstallation } from '../../packages/deploy/src/installation.ts';
import { VERSION } from '../../packages/service-kit/src/version.ts';
import { startHosts } from './hosts.ts';
import { createOperator } from './operator.ts';

export async function startStoppedHost() {
  await using setup = new AsyncDisposableStack();
  const operator = setup.use(await createOperator());
  const { all, ssh } = setup.use(await startHosts(3, [], [], 1));
  const [host] = all;
  await operator.writeConfig({ hosts: [host.address], ssh });
  const caller = { version: VERSION, signal: new AbortController().signal, print() {}, createSecrets: true };
  const site = openInstallation(operator.resolvePath('colonnade.yaml'), caller);
  createMissingSecrets(site);
  await writeMissingInstallationMarkers(site);
  const release = { folder: `/opt/colonnade/${VERSION}-stopped` };
  for (const instance of listInstances(site))
    await writeDesiredInstanceState(site, instance, computeDesiredInstanceState(site, instance, release), []);
  await host.sh(
    'mkdir -p /opt/colonnade /var/lib/colonnade/pillar-api; echo kept >/var/lib/colonnade/pillar-api/estate.db',
  );
  const resources = setup.move();
  return {
    operator,
    /** Lists the checksums of Colonnade's files on the host. */
    listFiles: () =>
      host.sh(
        'find /etc/colonnade /etc/systemd/system/colonnade-* /var/lib/colonnade -type f -exec sha256sum {} + | sort',
      ),
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}
