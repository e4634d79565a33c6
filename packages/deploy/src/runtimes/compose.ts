import path from 'node:path';
import { HOST_NATS_RESTARTS_FILE } from '@colonnade/contracts/host-folder';
import { parseDocument } from 'yaml';
import { buildHostsFile, HOSTS_FILE } from '../config/hosts-file.ts';
import {
  getExtraInstanceEnv,
  getImageOnHost,
  getInstanceName,
  getStateDir,
  getUnixAccountOwner,
  type Installation,
  type Instance,
  listInstances,
  listPartsOnHost,
  shouldStopWithSigkill,
} from '../installation.ts';
import { CONFIG_ROOT, DEFAULT_PORTS, getConfigDir, isService, type Part } from '../parts.ts';
import { toYaml } from '../text.ts';
import { type HostRuntime, TRIAL_RUN_DIR } from './runtime.ts';

export const COMPOSE_FILE = `${CONFIG_ROOT}/compose.yaml`;
const COMPOSE = `docker compose -f ${COMPOSE_FILE}`;
const TRIAL_FILE = `${TRIAL_RUN_DIR}/compose.yaml`;
const TRIAL_COMPOSE = `docker compose -f ${TRIAL_FILE}`;
const RESTARTS_DIR = path.posix.dirname(HOST_NATS_RESTARTS_FILE);
/** Docker limits swap only together with memory, so this is more than any host has. */
const MEMORY_LIMIT = '65536g';

/** Finds the container by its labels, because Compose refuses a service that its file no longer has. */
export function buildFindContainersScript(name: string): string {
  const label = '--filter label=com.docker.compose';
  return `docker ps --all --quiet ${label}.project=colonnade ${label}.service=${name}`;
}

const isRunning = (name: string): string => `[ -n "$(${COMPOSE} ps --quiet --status running ${name})" ]`;

const buildRemoveScript = (name: string): string =>
  `{ ids=$(${buildFindContainersScript(name)}); for id in $ids; do docker stop $id; docker rm --volumes $id; done; }`;

export function findComposeImage(composeText: string, part: Part): string | undefined {
  const image = parseDocument(composeText).getIn(['services', part, 'image']);
  return typeof image === 'string' ? image : undefined;
}

/** One Compose file for a host, with the same folders and ports as under systemd. */
export function createComposeRuntime(site: Installation, host: string): HostRuntime {
  const parts = listPartsOnHost(site, host);
  const owner = (part: Part) => {
    // Derived from the port, so that the ID stays the same when parts are added.
    const id = 30_000 + DEFAULT_PORTS[getUnixAccountOwner(site, part)];
    return `${id}:${id}`;
  };
  const buildService = ({ part, copy }: Omit<Instance, 'host'>, config = getConfigDir(part)) => ({
    image: getImageOnHost(site, part, host),
    entrypoint: ['/bin/sh', '-e', `${getConfigDir(part)}/start`],
    ...(copy !== undefined && { environment: getExtraInstanceEnv(site, { part, host, copy }) }),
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
    ...(shouldStopWithSigkill(site, part) && { stop_signal: 'SIGKILL' }),
    stop_grace_period: '40s',
    ulimits: { core: 0, nofile: site.config.open_files ?? 65_536 },
    // Equal limits leave no room for swap, which would hold decrypted secrets.
    mem_limit: MEMORY_LIMIT,
    memswap_limit: MEMORY_LIMIT,
    logging: { driver: 'local' },
    tmpfs: ['/tmp'],
    volumes: [
      `${config}:${getConfigDir(part)}:ro`,
      `${getStateDir(site, part)}:${getStateDir(site, part)}`,
      ...(part === 'pillar-api' ? [`${RESTARTS_DIR}:${RESTARTS_DIR}:ro`] : []),
      ...(HOSTS_FILE in buildHostsFile(site, part, host)
        ? [`${getConfigDir(part)}/${HOSTS_FILE}:/etc/hosts:ro`]
        : []),
    ],
  });
  const processes = listInstances(site).filter((instance) => instance.host === host);
  const services = Object.fromEntries(
    processes.map((instance) => [getInstanceName(instance), buildService(instance)]),
  );
  return {
    files: () => ({ [COMPOSE_FILE]: toYaml({ name: 'colonnade', services }) }),
    definition: buildService,
    owner,
    load: () => `${COMPOSE} config --quiet`,
    restart: (name) => `${COMPOSE} up --detach --no-deps --force-recreate ${name}`,
    isRunning,
    readPid: (name) =>
      `for id in $(${buildFindContainersScript(name)} --filter status=running); do docker inspect --format '{{.State.Pid}}' $id; done`,
    // Docker doesn't restart a container after `docker kill`.
    kill: (_name, pid) => `kill -s KILL ${pid}`,
    start: (name) => `${COMPOSE} up --detach --no-deps --no-recreate ${name}`,
    stop: (name) => `${COMPOSE} stop ${name}`,
    remove: buildRemoveScript,
    log: (name) => `${COMPOSE} logs --tail 3 ${name}`,
    // Prefer `exec`, because Docker also writes the output of `run` to a log.
    runNode: (part) => `if ${isRunning(part)}; then exec ${COMPOSE} exec -T ${part} node -; fi
exec ${COMPOSE} run --rm -T --no-deps --entrypoint node ${part} -`,
    runShell: (part) => `${COMPOSE} exec -T ${part} sh -e`,
    trial(part) {
      const trialService = {
        ...buildService({ part }, `${TRIAL_RUN_DIR}/config`),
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
