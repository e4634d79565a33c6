import path from 'node:path';
import { type DeployConfig, readDeployConfig } from './deploy-config.ts';
import { findJobHost } from './jobs/job.ts';
import {
  EVENTS_WORKLOAD,
  isService,
  type KubernetesWorkloadName,
  PARTS,
  type Part,
  type Ports,
  resolvePorts,
  SERVER_PROGRAMS,
  STATE_ROOT,
  toPart,
} from './parts.ts';
import { assignHosts, getExtraInstancePort } from './placement.ts';
import { openSecrets, type SecretsFolder } from './secrets.ts';
import type { PinnedProgram } from './shipped/pins.ts';

/** The context that the calling command provides. */
export type CallerContext = {
  /** The CLI's version. The CLI writes the services' permissions, so it can only install its own version. */
  version: string;
  signal: AbortSignal;
  /** Prints a progress message for the operator. */
  print(text: string): void;
  /** The file passed to `--recovery-key`. */
  recoveryKey?: string | undefined;
  /** Set by `--production`, which ends a rehearsal. */
  isProduction?: boolean | undefined;
  /**
   * Returns the operator's token and the address it belongs to.
   * @throws ColonnadeError `misconfigured` if there is no token
   */
  operatorToken?: (site: Installation) => { url: string; token: string };
};

/** A parsed colonnade.yaml, its secrets, and the values derived from them. */
export type Installation = CallerContext & {
  config: DeployConfig;
  /** The path of colonnade.yaml, which may have another name. */
  configFile: string;
  /** The folder that contains colonnade.yaml. */
  dir: string;
  secrets: SecretsFolder;
  /** The root keys decrypted so far, keyed by their names in `secrets`. They are never written to disk. */
  decryptedKeys: Map<string, string>;
  /** Empty with Kubernetes. */
  hosts: readonly string[];
  /** Set if this process is a job that runs on one of the hosts. */
  jobHost?: string | undefined;
  ports: Ports;
  /** The results of `checkHosts` for each host. Empty for commands that do not contact the hosts. */
  facts: Map<string, HostFacts>;
  /** The unreachable hosts that this command skips, each with ssh's error. Filled by `recordUnreachableHosts`. */
  missing: Map<string, string>;
  /** Whether there are three of each server. A single host and the small size in Kubernetes have one. */
  isCluster: boolean;
  /** The API's public address. */
  url: string;
  /** Set by a restore, whose backup may need a later nats-server than a new installation does. */
  minNatsVersion?: string;
  /** How long a server may take to answer. The default depends on the kind of server. */
  timeoutMs?: number;
  /**
   * The token for API calls, or null to send none. Defaults to the bootstrap token or, once that is retired, to the
   * operator's.
   */
  apiToken?: string | null;
};

/** The inputs to a host's files, other than colonnade.yaml. */
export type HostFacts = {
  /** `redis-server`, which is the default, or `valkey-server`. */
  redisProgram?: string;
  /** The output of that program's `--version`. */
  redisVersion: string;
  /** The IPv4 address of each named host, as this host resolves it. */
  addresses: ReadonlyMap<string, string>;
  /** The current image of each server that has no entry in `images`. */
  installedImages?: Partial<Record<Part, string>>;
  /** The images that the host uses because the default is older, or could not be pulled. */
  keptImages?: Partial<Record<Part, string>>;
  canRunJobs?: boolean;
  /** The programs that `deploy` supplies because the host lacks its own. */
  shipped?: readonly (PinnedProgram & { isUnpacked: boolean })[];
};

/** One process of a part. With Kubernetes, `host` is the name of a pod or a Service. */
export type Instance = {
  part: Part;
  host: string;
  /**
   * The number of an extra process on its host: from 2 for mergers, and from 1 for pillar-api's processes for events.
   * All processes of a part share its account and files.
   */
  copy?: number;
};

/** The name of a process on its host, as in its unit or container. */
export const getInstanceName = ({ part, copy }: Omit<Instance, 'host'>): string =>
  copy === undefined ? part : `${getExtraInstancePrefix(part)}-${copy}`;

export const getExtraInstancePrefix = (part: Part): KubernetesWorkloadName =>
  part === 'pillar-api' ? EVENTS_WORKLOAD : part;

export const isSameInstance = (a: Instance, b: Instance): boolean =>
  a.host === b.host && getInstanceName(a) === getInstanceName(b);

/**
 * Reads colonnade.yaml without writing anything.
 * @throws ColonnadeError `misconfigured`
 */
export function openInstallation(
  file: string,
  caller: CallerContext & { createSecrets: boolean },
): Installation {
  const config = readDeployConfig(file);
  const ports = resolvePorts(config.ports);
  const { hosts = [], url = `https://${hosts[0]}:${ports.proxy}` } = config;
  const dir = path.dirname(path.resolve(file));
  const secrets = openSecrets(path.join(dir, 'secrets'), caller.createSecrets, config.kubernetes);
  return {
    ...caller,
    config,
    configFile: path.resolve(file),
    dir,
    secrets,
    decryptedKeys: new Map(),
    hosts,
    jobHost: findJobHost(dir),
    ports,
    facts: new Map(),
    missing: new Map(),
    isCluster: hosts.length !== 1 && config.size !== 'small',
    url: url.replace(/\/+$/u, ''),
  };
}

/** Pods cannot share a SQLite file, so Kubernetes uses MongoDB at every size. */
export const usesSqlite = ({ hosts }: Installation): boolean => hosts.length === 1;

/** Hosts that run containers need not have systemd, and only a command that has inspected them knows. */
export const hasHostJobs = ({ hosts, config, jobHost, facts }: Installation): boolean =>
  hosts.length > 0 &&
  (config.image === undefined ||
    jobHost !== undefined ||
    (facts.size > 0 && facts.values().every(({ canRunJobs }) => canRunJobs)));

export const isBootstrapTokenRetired = ({ config }: Installation): boolean =>
  config.sign_in?.retire_bootstrap_token === true;

/** By default, stateless parts run on every host. */
export const isStateless = (part: Part): boolean => ['proxy', 'pillar-api', 'pillar-merger'].includes(part);

const DEFAULT_COUNTS: Partial<Record<Part, number>> = { 'audit-sink': 2, 'hook-runner': 1 };

/** The host of each process of a part, so a host with several mergers appears several times. */
function getPlacement({ config, hosts, isCluster }: Installation, part: Part): readonly string[] {
  if (part === 'exchange' && !config.exchange) return [];
  if (part === 'mongodb' && config.mongodb !== undefined) return [];
  if (part === 'sentinel' && !isCluster) return [];
  const configured = isService(part) ? config.instances?.[part] : undefined;
  const defaultCount = isCluster ? (DEFAULT_COUNTS[part] ?? 3) : 1;
  const length = typeof configured === 'number' ? configured : defaultCount;
  if (config.kubernetes !== undefined) {
    if (part === 'proxy') return [];
    const service = `${part}.${config.kubernetes}.svc`;
    return isStateless(part) ? [service] : Array.from({ length }, (_, pod) => `${part}-${pod}.${service}`);
  }
  if (configured !== undefined) return assignHosts(configured, hosts);
  if (!isCluster) return part === 'mongodb' ? [] : hosts;
  return isStateless(part) ? hosts : hosts.slice(0, length);
}

function getEventsPlacement({ config: { kubernetes, instances }, hosts }: Installation): readonly string[] {
  return kubernetes ? [`${EVENTS_WORKLOAD}.${kubernetes}.svc`] : assignHosts(instances?.events ?? [], hosts);
}

/** The distinct hosts that run a part, not counting the processes for events. */
export const listHostsRunningPart = (site: Installation, part: Part): readonly string[] => [
  ...new Set(getPlacement(site, part)),
];

/** The fewest pods that a service has in Kubernetes. An autoscaler may add more. */
export function getMinReplicas(site: Installation, workload: KubernetesWorkloadName): number {
  const { instances = {} } = site.config;
  if (workload === EVENTS_WORKLOAD) return Number(instances.events);
  return isStateless(workload)
    ? Number((isService(workload) && instances[workload]) || (site.isCluster ? 2 : 1))
    : listHostsRunningPart(site, workload).length;
}

export const hasEventsWorkload = ({ config }: Installation): boolean =>
  config.instances?.events !== undefined;

/** Adds the workload for events, if there is one, after pillar-api. */
export const withEventsWorkload = <Name extends string>(
  site: Installation,
  names: readonly Name[],
): (Name | typeof EVENTS_WORKLOAD)[] =>
  names.flatMap((name) =>
    name === 'pillar-api' && hasEventsWorkload(site) ? [name, EVENTS_WORKLOAD] : [name],
  );

/** The host name or IP address in `url`, in the form that certificates use. */
export const getPublicHostname = ({ url }: Installation): string =>
  new URL(url).hostname.replace(/^\[|\]$/gu, '');

export const getInstancePort = ({ ports, config }: Installation, { part, copy }: Instance): number =>
  copy === undefined || config.kubernetes ? ports[part] : getExtraInstancePort(ports, part, copy);

/** The settings that distinguish an extra process on a host from the others that share its files. */
export function getExtraInstanceEnv(site: Installation, instance: Instance): Record<string, string> {
  if (instance.copy === undefined) return {};
  const port = String(getInstancePort(site, instance));
  return instance.part === 'pillar-api' ? { API_ROLE: 'events', HTTP_PORT: port } : { OPS_PORT: port };
}

/** `host:port` of each process of a part. */
export const listAddresses = (site: Installation, part: Part): string[] =>
  listInstances(site, [part]).map((instance) => `${instance.host}:${getInstancePort(site, instance)}`);

/** Lists every process of the given parts, in order. */
export const listInstances = (site: Installation, parts: readonly Part[] = PARTS): Instance[] =>
  withEventsWorkload(site, parts).flatMap((workload) =>
    (workload === EVENTS_WORKLOAD ? getEventsPlacement(site) : getPlacement(site, workload)).map(
      (host, index, hosts) => {
        const copy = hosts.slice(0, index + 1).filter((other) => other === host).length;
        return { part: toPart(workload), host, ...((copy > 1 || workload === EVENTS_WORKLOAD) && { copy }) };
      },
    ),
  );

/** Filters out unreachable hosts, or their processes. Configuration files still name every host. */
export const filterReachable = <T extends string | { host: string }>(
  site: Installation,
  targets: readonly T[],
): T[] => targets.filter((target) => !site.missing.has(typeof target === 'string' ? target : target.host));

export const listPartsOnHost = (site: Installation, host: string): Part[] =>
  PARTS.filter((part) => listInstances(site, [part]).some((instance) => instance.host === host));

/**
 * The part whose account and state folder this part uses. A merger shares pillar-api's, because even SQLite readers
 * write to the database's folder.
 */
export const getUnixAccountOwner = (site: Installation, part: Part): Part =>
  part === 'pillar-merger' && usesSqlite(site) ? 'pillar-api' : part;

/** The only folder that a part can write to. */
export const getStateDir = (site: Installation, part: Part): string =>
  `${STATE_ROOT}/${getUnixAccountOwner(site, part)}`;

export const getImage = ({ config }: Installation, part: Part): string | undefined =>
  isService(part) ? config.image : (config.images[part] ?? SERVER_PROGRAMS[part].image);

export const getImageOnHost = (site: Installation, part: Part, host: string): string | undefined =>
  site.facts.get(host)?.keptImages?.[part] ?? getImage(site, part);

/**
 * Whether a part is stopped with SIGKILL. During a graceful shutdown, nats-server 2.15 can acknowledge an audit record
 * and then drop it. A kill loses nothing, because each record is synced first. Cluster members still shut down
 * gracefully, to hand over their streams.
 */
export const shouldStopWithSigkill = ({ isCluster }: Installation, part: Part): boolean =>
  part === 'nats' && !isCluster;
