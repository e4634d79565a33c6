// Kubernetes replaces the pods of all services at once. To keep the upgrade order, each new pod asks the provisioning
// pod for its turn. The two can be of different releases, so the request and its answers must stay compatible.
import { createServer, type Server } from 'node:http';
import { SERVICES } from '../../parts.ts';
import { isAtLeast, messageOf } from '../../text.ts';

export const PROVISION = 'provision';
export const PROVISION_PORT = 8080;

const WAIT = 409;

type Process = { name: string; version: string };

/**
 * Answers `GET /SERVICE/VERSION`.
 * @param provisioned the release that has set up the streams and roles
 */
export function createTurnServer(provisioned: string, listRunning: () => Promise<Process[]>): Server {
  const findObstacle = async (name: string, version: string) => {
    if (version === provisioned) return findEarlierService({ name, version }, await listRunning());
    return isAtLeast(provisioned, version) ? undefined : `deployment/${PROVISION}`;
  };
  return createServer(({ url = '' }, response) => {
    const [, name = '', version = ''] = url.split('/');
    findObstacle(name, version).then(
      (obstacle) =>
        obstacle
          ? response.writeHead(WAIT).end(`Waiting for ${obstacle} to run ${version}.`)
          : response.end(),
      (thrown) => response.writeHead(503).end(messageOf(thrown)),
    );
  });
}

/** Finds a service that has to finish its upgrade first. Outside an upgrade, there is none. */
function findEarlierService({ name, version }: Process, running: readonly Process[]): string | undefined {
  const versionsOf = (service: string) =>
    running.filter((one) => one.name === service).map((one) => one.version);
  const isBehind = (service: string) => versionsOf(service).some((one) => !isAtLeast(one, version));
  if (!SERVICES.some(isBehind) || versionsOf(name).includes(version)) return undefined;
  const earlier = SERVICES.slice(0, (SERVICES as readonly string[]).indexOf(name));
  return earlier.find((service) => isBehind(service) || versionsOf(service).length === 0);
}

/**
 * A program for `node -e`, which works in the image of any release. It gives up if nobody answers, so that a restart
 * never depends on the provisioning pod, but it is more patient once it knows of an upgrade.
 */
export const awaitTurnProgram = (origin: string, service: string): string => `(async () => {
  const url = "${origin}/${service}/" + require("./package.json").version;
  for (let tries = 2, told; tries > 0; tries -= 1) {
    const [status, text] = await fetch(url, { signal: AbortSignal.timeout(10000) })
      .then(async (answer) => [answer.status, await answer.text()])
      .catch((error) => [0, "Cannot ask deployment/${PROVISION} about upgrades: " + (error.cause ?? error).message]);
    if (status === 200) break;
    if (status === ${WAIT}) tries = 30;
    if (text !== told) console.error(told = text);
    if (tries > 1) await require("timers/promises").setTimeout(1000);
  }
  process.exit();
})()`;

/** A program for `node -e` that ends when the provisioning pod answers, or after three minutes. */
export const awaitAnswerProgram = (origin: string): string => `setTimeout(() => process.exit(), 180000);
(function ask() {
  fetch("${origin}").then(() => process.exit(), () => setTimeout(ask, 1000));
})()`;
