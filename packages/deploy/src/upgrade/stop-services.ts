// Stops the services of a release that cannot run beside this one.
import { withoutAbortSignal } from '../backup/pods.ts';
import { getHostRuntime } from '../hosts/install.ts';
import { runOnHost } from '../hosts/shell.ts';
import { getInstanceName, type Installation, type Instance } from '../installation.ts';
import { SERVICES } from '../parts.ts';
import { getErrorMessage } from '../text.ts';

/**
 * Stops pillar-api first and audit-sink last, so that each service can finish its work.
 * @param restarter gets the task of starting them again
 * @throws ColonnadeError `unavailable`
 */
export async function stopServices(
  site: Installation,
  installed: readonly Instance[],
  restarter?: AsyncDisposableStack,
): Promise<void> {
  const services = SERVICES.flatMap((service) => installed.filter(({ part }) => part === service));
  site.print(
    'stopping all services, because the installed release cannot run beside this one. Salt gets no pillars from Colonnade until the upgrade is done',
  );
  restarter?.defer(async () => {
    site.print('starting the installed services again');
    await runOnHosts(withoutAbortSignal(site), services, 'start').catch((error) =>
      site.print(`warning: some services are still stopped: ${getErrorMessage(error)}`),
    );
  });
  await runOnHosts(site, services.toReversed(), 'stop');
}

/** Waits for every host even after a failure, so that a late stop cannot overtake the restart. */
async function runOnHosts(site: Installation, services: readonly Instance[], verb: 'start' | 'stop') {
  const runs = [...Map.groupBy(services, ({ host }) => host)].map(([host, instances]) => {
    const commands = instances.map((instance) => getHostRuntime(site, host)[verb](getInstanceName(instance)));
    return runOnHost(site, host, commands.join('\n'));
  });
  await Promise.allSettled(runs);
  await Promise.all(runs);
}
