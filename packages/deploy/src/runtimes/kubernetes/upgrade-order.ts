// Kubernetes replaces the pods of all services at once. To keep the upgrade order, each new pod asks the provisioning
// pod for its turn. The two can be of different releases, so the request and its answers must stay compatible.
import { createServer, type Server } from 'node:http';
import { UPGRADE_ORDER } from '@colonnade/contracts/handover';
import { getErrorMessage, isVersionAtLeast } from '../../text.ts';

export const PROVISIONER_NAME = 'provision';
export const PROVISION_PORT = 8080;

const WAIT_STATUS = 409;

type Process = { name: string; version: string };

/**
 * Answers `GET /SERVICE/VERSION`.
 * @param provisionedVersion the release that has set up the streams and roles
 */
export function createUpgradeOrderServer(
  provisionedVersion: string,
  listRunning: () => Promise<Process[]>,
): Server {
  const findBlocker = async (name: string, version: string) => {
    if (version === provisionedVersion) return findEarlierService({ name, version }, await listRunning());
    return isVersionAtLeast(provisionedVersion, version) ? undefined : `deployment/${PROVISIONER_NAME}`;
  };
  return createServer(({ url = '' }, response) => {
    const [, name = '', version = ''] = url.split('/');
    findBlocker(name, version).then(
      (blocker) =>
        blocker
          ? response.writeHead(WAIT_STATUS).end(`Waiting for ${blocker} to run ${version}.`)
          : response.end(),
      (error) => response.writeHead(503).end(getErrorMessage(error)),
    );
  });
}

/** Finds a service that has to finish its upgrade first. Outside an upgrade, there is none. */
function findEarlierService({ name, version }: Process, running: readonly Process[]): string | undefined {
  const listVersions = (service: string) =>
    running.filter((instance) => instance.name === service).map((instance) => instance.version);
  const isBehind = (service: string) =>
    listVersions(service).some((runningVersion) => !isVersionAtLeast(runningVersion, version));
  if (!UPGRADE_ORDER.some(isBehind) || listVersions(name).includes(version)) return undefined;
  const earlier = UPGRADE_ORDER.slice(0, (UPGRADE_ORDER as readonly string[]).indexOf(name));
  // A service with one pod is absent while that restarts, but hook-runner may also be turned off.
  const isRestarting = (service: string) => service !== 'hook-runner' && listVersions(service).length === 0;
  return earlier.find((service) => isBehind(service) || isRestarting(service));
}

/**
 * A program for `node -e`, which works in the image of any release. It gives up if nobody answers, so that a restart
 * never depends on the provisioning pod, but it is more patient once it knows of an upgrade.
 */
export const buildUpgradeWaitProgram = (origin: string, service: string): string => `(async () => {
  const url = "${origin}/${service}/" + require("./package.json").version;
  for (let tries = 2, told; tries > 0; tries -= 1) {
    const [status, text] = await fetch(url, { signal: AbortSignal.timeout(10000) })
      .then(async (answer) => [answer.status, await answer.text()])
      .catch((error) => [0, "Cannot ask deployment/${PROVISIONER_NAME} about upgrades: " + (error.cause ?? error).message]);
    if (status === 200) break;
    if (status === ${WAIT_STATUS}) tries = 30;
    if (text !== told) console.error(told = text);
    if (tries > 1) await require("timers/promises").setTimeout(1000);
  }
  process.exit();
})()`;

/** A program for `node -e` that ends when the provisioning pod answers, or after three minutes. */
export const buildProvisionerWaitProgram = (
  origin: string,
): string => `setTimeout(() => process.exit(), 180000);
(function ask() {
  fetch("${origin}").then(() => process.exit(), () => setTimeout(ask, 1000));
})()`;
