import path from 'node:path';
import { type Description, readDescription } from './description.ts';
import { isService, PARTS, type Part, type Ports, PROGRAMS, portsOf, STATE_ROOT } from './parts.ts';
import { mergerPortOf, spread } from './placement.ts';
import { openSecrets, type Secrets } from './secrets.ts';

/** What the calling command gives. */
type Caller = {
  /** Version of the command. It writes the rights of the services, so it installs only its own version. */
  version: string;
  signal: AbortSignal;
  /** Tells the operator what goes on. */
  say(text: string): void;
  /** The file of `--recovery-key`. */
  recoveryKey?: string | undefined;
  /** The operator's token, and the address that it is for. @throws ColonnadeError `misconfigured` without one */
  operatorToken?: (site: Installation) => { url: string; token: string };
};

/** A description, its secrets, and what follows from them. */
export type Installation = Caller & {
  description: Description;
  /** Folder of the description. */
  dir: string;
  secrets: Secrets;
  /** The root keys that this command has opened, by their names in `secrets`. They are only in memory. */
  openedKeys: Map<string, string>;
  /** Empty with Kubernetes. */
  hosts: readonly string[];
  ports: Ports;
  /** What `checkHosts` has seen on each host. Empty for commands that ask no host. */
  facts: Map<string, HostFacts>;
  /** The hosts that this command works without, each with what SSH said. `noteMissingHosts` fills it. */
  missing: Map<string, string>;
  /** Whether there are three of each server. If not, the store is SQLite. */
  isCluster: boolean;
  /** Where clients reach the API. */
  url: string;
  /** How long a server may take to answer. Left out: the usual time for its kind. */
  timeoutMs?: number;
  /** For calls of the API; null: none. Left out: the bootstrap token, or the operator's once that is retired. */
  apiToken?: string | null;
};

/** What the files of a host depend on, beside the description. */
export type HostFacts = {
  /** What `redis-server --version` prints. */
  redisVersion: string;
  /** The IPv4 address of each named host, as this host resolves it. */
  addresses: ReadonlyMap<string, string>;
};

/** One process of a part. With Kubernetes, `host` is the name of a pod or a Service. */
export type Instance = {
  part: Part;
  host: string;
  /** Numbers the extra mergers of a host from 2. They share the account and files of the first. */
  copy?: number;
};

/** The name of a process on its host, as in its unit or container. */
export const nameOf = ({ part, copy }: Omit<Instance, 'host'>): string =>
  copy === undefined ? part : `${part}-${copy}`;

export const isSameInstance = (a: Instance, b: Instance): boolean =>
  a.host === b.host && nameOf(a) === nameOf(b);

/** Reads a description; writes nothing yet. @throws ColonnadeError `misconfigured` */
export function openInstallation(file: string, caller: Caller & { createSecrets: boolean }): Installation {
  const description = readDescription(file);
  const ports = portsOf(description.ports);
  const { hosts = [], url = `https://${hosts[0]}:${ports.proxy}` } = description;
  const dir = path.dirname(path.resolve(file));
  const secrets = openSecrets(path.join(dir, 'secrets'), caller.createSecrets);
  return {
    ...caller,
    description,
    dir,
    secrets,
    openedKeys: new Map(),
    hosts,
    ports,
    facts: new Map(),
    missing: new Map(),
    isCluster: hosts.length !== 1,
    url: url.replace(/\/+$/u, ''),
  };
}

/** Whether the description retires the bootstrap token. */
export const isRetiring = ({ description }: Installation): boolean =>
  description.sign_in?.retire_bootstrap_token === true;

/** Parts that keep nothing themselves. By default they run on every host. */
export const isStateless = (part: Part): boolean => ['proxy', 'pillar-api', 'pillar-merger'].includes(part);

const DEFAULT_COUNTS: Partial<Record<Part, number>> = { 'audit-sink': 2, 'hook-runner': 1 };

/** The host of each process of a part, so a host with several mergers appears several times. */
function placementOf({ description, hosts, isCluster }: Installation, part: Part): readonly string[] {
  if (part === 'exchange' && !description.exchange) return [];
  const given = isService(part) ? description.instances?.[part] : undefined;
  const length = typeof given === 'number' ? given : (DEFAULT_COUNTS[part] ?? 3);
  if (description.kubernetes !== undefined) {
    if (part === 'proxy') return [];
    const service = `${part}.${description.kubernetes}.svc`;
    return isStateless(part) ? [service] : Array.from({ length }, (_, pod) => `${part}-${pod}.${service}`);
  }
  if (given !== undefined) return spread(given, hosts);
  if (!isCluster) return part === 'mongodb' || part === 'sentinel' ? [] : hosts;
  return isStateless(part) ? hosts : hosts.slice(0, length);
}

/** The hosts that run a part, each once. */
export const hostsOf = (site: Installation, part: Part): readonly string[] => [
  ...new Set(placementOf(site, part)),
];

/** The name or IP address in `url`, as a certificate has it. */
export const publicNameOf = ({ url }: Installation): string => new URL(url).hostname.replace(/^\[|\]$/gu, '');

export const portOf = ({ ports }: Installation, { part, copy }: Instance): number =>
  copy === undefined ? ports[part] : mergerPortOf(ports, copy);

/** `host:port` of each process of a part. */
export const addressesOf = (site: Installation, part: Part): string[] =>
  instancesOf(site, [part]).map((one) => `${one.host}:${portOf(site, one)}`);

/** Every process of some parts, in their order. */
export const instancesOf = (site: Installation, parts: readonly Part[] = PARTS): Instance[] =>
  parts.flatMap((part) =>
    placementOf(site, part).map((host, index, all) => {
      const copy = all.slice(0, index + 1).filter((other) => other === host).length;
      return { part, host, ...(copy > 1 && { copy }) };
    }),
  );

/** Leaves out the hosts that are missing, or their processes. Configuration files still name every host. */
export const reachable = <T extends string | { host: string }>(site: Installation, all: readonly T[]): T[] =>
  all.filter((one) => !site.missing.has(typeof one === 'string' ? one : one.host));

export const partsOn = (site: Installation, host: string): Part[] =>
  PARTS.filter((part) => hostsOf(site, part).includes(host));

/** The part whose account and state folder this part uses. Readers of SQLite write to its folder too. */
export const accountOf = ({ isCluster }: Installation, part: Part): Part =>
  part === 'pillar-merger' && !isCluster ? 'pillar-api' : part;

/** The only folder that a part can write to. */
export const stateDir = (site: Installation, part: Part): string => `${STATE_ROOT}/${accountOf(site, part)}`;

/** The container image of a part. */
export const imageOf = ({ description }: Installation, part: Part): string | undefined =>
  isService(part) ? description.image : (description.images[part] ?? PROGRAMS[part].image);

/**
 * Whether a part is stopped by SIGKILL. While nats-server 2.15 shuts down, it can acknowledge an audit record and
 * drop it. A kill loses none, because each is synced first. Members of a cluster shut down, to hand over their streams.
 */
export const stopsByKill = ({ isCluster }: Installation, part: Part): boolean =>
  part === 'nats' && !isCluster;
