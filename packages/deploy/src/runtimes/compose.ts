import { accountOf, type Installation, imageOf, partsOn, stateDir } from '../installation.ts';
import { CONFIG_ROOT, configDir, type Part, PORTS } from '../parts.ts';
import { toYaml } from '../text.ts';
import type { Runtime } from './runtime.ts';

const FILE = `${CONFIG_ROOT}/compose.yaml`;
const COMPOSE = `docker compose -f ${FILE}`;

/** One Compose file for a host, with the same folders and ports as under systemd. */
export function compose(site: Installation, host: string): Runtime {
  const owner = (part: Part) => {
    // Made from the port, so that it stays the same when parts are added.
    const id = 30_000 + PORTS[accountOf(site, part)];
    return `${id}:${id}`;
  };
  const service = (part: Part) => ({
    image: imageOf(site, part),
    entrypoint: ['/bin/sh', '-e', `${configDir(part)}/start`],
    user: owner(part),
    network_mode: 'host',
    restart: 'always',
    init: true,
    read_only: true,
    cap_drop: ['ALL'],
    security_opt: ['no-new-privileges:true'],
    stop_grace_period: '40s',
    ulimits: { core: 0, nofile: 65536 },
    logging: { driver: 'local' },
    tmpfs: ['/tmp'],
    volumes: [`${configDir(part)}:${configDir(part)}:ro`, `${stateDir(site, part)}:${stateDir(site, part)}`],
  });
  const services = Object.fromEntries(partsOn(site, host).map((part) => [part, service(part)]));
  return {
    files: () => ({ [FILE]: toYaml({ name: 'colonnade', services }) }),
    owner,
    load: () => `${COMPOSE} config --quiet`,
    restart: (part) => `${COMPOSE} up --detach --force-recreate ${part}`,
    start: (part) => `${COMPOSE} start ${part}`,
    stop: (part) => `${COMPOSE} stop ${part}`,
    remove: (part) => `${COMPOSE} rm --stop --force ${part}`,
    log: (part) => `${COMPOSE} logs --tail 3 ${part}`,
  };
}
