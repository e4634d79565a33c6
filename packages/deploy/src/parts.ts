/** Third-party programs that store or carry the data. */
export const THIRD_PARTY_SERVERS = ['nats', 'exchange', 'mongodb', 'redis', 'sentinel'] as const;
/** Listed in the order of a start: pillar-api creates or migrates the store that pillar-merger reads. */
export const SERVICES = ['audit-sink', 'crypto-kms', 'pillar-api', 'pillar-merger', 'hook-runner'] as const;
export const PARTS = [...THIRD_PARTY_SERVERS, 'proxy', ...SERVICES] as const;

export type Service = (typeof SERVICES)[number];
/** The two kinds of nats-server: one for Colonnade's services, and one for outside services. */
export type NatsPart = 'nats' | 'exchange';
export type Part = (typeof PARTS)[number];
export type ServerPart = Exclude<Part, Service>;

/** The processes of pillar-api that only handle events. They share the account and files of the others. */
export const EVENTS_WORKLOAD = 'pillar-api-events';
/** The name of a Deployment or StatefulSet. */
export type KubernetesWorkloadName = Part | typeof EVENTS_WORKLOAD;
export const toPart = (workload: KubernetesWorkloadName): Part =>
  workload === EVENTS_WORKLOAD ? 'pillar-api' : workload;

export const DEFAULT_PORTS = {
  nats: 4222,
  natsRoutes: 6222,
  natsMonitor: 8222,
  exchange: 4223,
  exchangeRoutes: 6223,
  exchangeMonitor: 8223,
  mongodb: 27017,
  redis: 6380,
  sentinel: 26380,
  proxy: 8443,
  /** Gives the other proxies access to this host's own pillar-api. */
  proxyPeers: 8444,
  'pillar-api': 8080,
  'crypto-kms': 8082,
  'pillar-merger': 8083,
  'audit-sink': 8084,
  'hook-runner': 8086,
} as const;

export type Ports = Readonly<Record<keyof typeof DEFAULT_PORTS, number>>;

/** Maps the names under `ports` in colonnade.yaml to the internal names. */
export const PORT_NAMES = {
  api: 'proxy',
  api_peers: 'proxyPeers',
  nats: 'nats',
  nats_routes: 'natsRoutes',
  nats_monitor: 'natsMonitor',
  exchange: 'exchange',
  exchange_routes: 'exchangeRoutes',
  exchange_monitor: 'exchangeMonitor',
  mongodb: 'mongodb',
  redis: 'redis',
  sentinel: 'sentinel',
  'pillar-api': 'pillar-api',
  'crypto-kms': 'crypto-kms',
  'pillar-merger': 'pillar-merger',
  'audit-sink': 'audit-sink',
  'hook-runner': 'hook-runner',
} as const satisfies Record<string, keyof Ports>;

export function resolvePorts(overrides: Partial<Record<keyof typeof PORT_NAMES, number>>): Ports {
  const entries = Object.entries(overrides).map(([name, port]) => [
    PORT_NAMES[name as keyof typeof PORT_NAMES],
    port,
  ]);
  return { ...DEFAULT_PORTS, ...Object.fromEntries(entries) };
}

export { MIN_CLUSTER_NATS_VERSION } from '@colonnade/contracts';

/**
 * The program that runs each part on a host, and a container image with that program and a shell. A host pulls each tag
 * only once, so it gets patches only if these versions are raised. Record each check in scripts/release/check-pins.ts.
 */
export const SERVER_PROGRAMS = {
  nats: { program: 'nats-server', minVersion: '2.11', image: 'nats:2.15.4-alpine' },
  exchange: { program: 'nats-server', minVersion: '2.11', image: 'nats:2.15.4-alpine' },
  mongodb: { program: 'mongod', minVersion: '5.0', image: 'mongo:8.0.38' },
  redis: { program: 'redis-server', minVersion: '7.0', image: 'redis:7.4.12' },
  sentinel: { program: 'redis-server', minVersion: '7.0', image: 'redis:7.4.12' },
  proxy: { program: 'haproxy', minVersion: '2.4', image: 'haproxy:3.2.26' },
} as const;

export const CONFIG_ROOT = '/etc/colonnade';
export const STATE_ROOT = '/var/lib/colonnade';
/** The temporary folder inside a pod. */
export const SCRATCH_DIR = '/tmp';

export const isService = (part: Part): part is Service => SERVICES.some((service) => service === part);

export const isNats = (part: Part): part is NatsPart => part === 'nats' || part === 'exchange';

/** The folder of a part's configuration and secrets. */
export const getConfigDir = (part: Part): string => `${CONFIG_ROOT}/${part}`;
