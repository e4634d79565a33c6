import path from 'node:path';
import { type Description, readDescription } from './description.ts';
import { isService, PARTS, type Part, type Ports, PROGRAMS, portsOf, STATE_ROOT } from './parts.ts';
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
export type Instance = { part: Part; host: string };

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
    isCluster: hosts.length !== 1,
    url: url.replace(/\/+$/u, ''),
  };
}

/** Whether the description retires the bootstrap token. */
export const isRetiring = ({ description }: Installation): boolean =>
  description.sign_in?.retire_bootstrap_token === true;

/** Parts that keep nothing themselves, and run on every host. */
export const isStateless = (part: Part): boolean => ['proxy', 'pillar-api', 'pillar-merger'].includes(part);

const COPIES: Partial<Record<Part, number>> = { 'audit-sink': 2, 'hook-runner': 1 };

export function hostsOf({ description, hosts, isCluster }: Installation, part: Part): readonly string[] {
  if (part === 'exchange' && !description.exchange) return [];
  if (!isCluster) return part === 'mongodb' || part === 'sentinel' ? [] : hosts;
  const length = COPIES[part] ?? 3;
  if (description.kubernetes === undefined) return isStateless(part) ? hosts : hosts.slice(0, length);
  if (part === 'proxy') return [];
  const service = `${part}.${description.kubernetes}.svc`;
  return isStateless(part) ? [service] : Array.from({ length }, (_, pod) => `${part}-${pod}.${service}`);
}

/** The name or IP address in `url`, as a certificate has it. */
export const publicNameOf = ({ url }: Installation): string => new URL(url).hostname.replace(/^\[|\]$/gu, '');

/** `host:port` of each process of a part. */
export const addressesOf = (site: Installation, part: Part): string[] =>
  hostsOf(site, part).map((host) => `${host}:${site.ports[part]}`);

/** Every process of some parts, in their order. */
export const instancesOf = (site: Installation, parts: readonly Part[] = PARTS): Instance[] =>
  parts.flatMap((part) => hostsOf(site, part).map((host) => ({ part, host })));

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
