import { HOSTS_FILE, hostNames } from '../config/host-names.ts';
import {
  accountOf,
  type Installation,
  type Instance,
  imageOf,
  instancesOf,
  nameOf,
  ownVariablesOf,
  partsOn,
  stateDir,
  stopsByKill,
} from '../installation.ts';
import { CONFIG_ROOT, configDir, DEFAULT_PORTS, isService, type Part } from '../parts.ts';
import { toYaml } from '../text.ts';
import { type Runtime, TRIAL_DIR } from './runtime.ts';

const COMPOSE_FILE = `${CONFIG_ROOT}/compose.yaml`;
const COMPOSE = `docker compose -f ${COMPOSE_FILE}`;
const TRIAL_FILE = `${TRIAL_DIR}/compose.yaml`;
const TRIAL_COMPOSE = `docker compose -f ${TRIAL_FILE}`;

/** Finds the container by its labels, because Compose refuses a service that its file no longer has. */
function buildRemoveScript(name: string): string {
  const label = '--filter label=com.docker.compose';
  const find = `docker ps --all --quiet ${label}.project=colonnade ${label}.service=${name}`;
  return `{ ids=$(${find}); for id in $ids; do docker stop $id; docker rm --volumes $id; done; }`;
}

/** One Compose file for a host, with the same folders and ports as under systemd. */
export function compose(site: Installation, host: string): Runtime {
  const parts = partsOn(site, host);
  const owner = (part: Part) => {
    // Derived from the port, so that the ID stays the same when parts are added.
    const id = 30_000 + DEFAULT_PORTS[accountOf(site, part)];
    return `${id}:${id}`;
  };
  const buildService = ({ part, copy }: Omit<Instance, 'host'>, config = configDir(part)) => ({
    image: site.facts.get(host)?.keptImages?.[String(imageOf(site, part))] ?? imageOf(site, part),
    entrypoint: ['/bin/sh', '-e', `${configDir(part)}/start`],
    ...(copy !== undefined && { environment: ownVariablesOf(site, { part, host, copy }) }),
    user: owner(part),
    network_mode: 'host',
    restart: 'always',
    init: true,
    read_only: true,
    cap_drop: ['ALL'],
    security_opt: ['no-new-privileges:true'],
    // This makes Compose stop the services before NATS.
    ...(isService(part) && parts.includes('nats') && { depends_on: ['nats'] }),
    // The image's default stop signal closes the port, and then waits for every open console session.
    ...(part === 'proxy' && { stop_signal: 'SIGTERM' }),
    ...(stopsByKill(site, part) && { stop_signal: 'SIGKILL' }),
    stop_grace_period: '40s',
    ulimits: { core: 0, nofile: site.description.open_files ?? 65_536 },
    logging: { driver: 'local' },
    tmpfs: ['/tmp'],
    volumes: [
      `${config}:${configDir(part)}:ro`,
      `${stateDir(site, part)}:${stateDir(site, part)}`,
      ...(HOSTS_FILE in hostNames(site, part, host)
        ? [`${configDir(part)}/${HOSTS_FILE}:/etc/hosts:ro`]
        : []),
    ],
  });
  const processes = instancesOf(site).filter((instance) => instance.host === host);
  const services = Object.fromEntries(
    processes.map((instance) => [nameOf(instance), buildService(instance)]),
  );
  return {
    files: () => ({ [COMPOSE_FILE]: toYaml({ name: 'colonnade', services }) }),
    definition: buildService,
    owner,
    load: () => `${COMPOSE} config --quiet`,
    restart: (name) => `${COMPOSE} up --detach --no-deps --force-recreate ${name}`,
    isRunning: (name) => `[ -n "$(${COMPOSE} ps --quiet --status running ${name})" ]`,
    start: (name) => `${COMPOSE} up --detach --no-deps --no-recreate ${name}`,
    stop: (name) => `${COMPOSE} stop ${name}`,
    remove: buildRemoveScript,
    log: (name) => `${COMPOSE} logs --tail 3 ${name}`,
    trial(part) {
      const trialService = {
        ...buildService({ part }, `${TRIAL_DIR}/config`),
        restart: 'no',
        depends_on: [],
      };
      return {
        files: { [TRIAL_FILE]: toYaml({ name: 'colonnade-trial', services: { [part]: trialService } }) },
        load: `${TRIAL_COMPOSE} config --quiet`,
        run: `${TRIAL_COMPOSE} run --rm -T ${part}`,
      };
    },
  };
}
