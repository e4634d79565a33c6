import type { DeployConfig } from '../../packages/deploy/src/deploy-config.ts';
import { DEFAULT_PORTS, PORT_NAMES } from '../../packages/deploy/src/parts.ts';
import { inlineCode, renderPage, renderTable } from './markdown.ts';

// The types make a new key or port fail the build until it is described here.
const KEYS: Readonly<Record<keyof DeployConfig, string>> = {
  hosts: 'one host, or at least three: `[a.example]`',
  kubernetes: 'the namespace to [install into](../operate/kubernetes.md#install), instead of `hosts`',
  url: "the API's address, such as that of a load balancer. The default is `https://FIRST_HOST:8443`",
  console_url:
    'a second address for browsers, which gets [a public certificate](../operate/install.md#a-public-certificate-for-the-console)',
  instances:
    '[how many instances of each service run, and where](../operate/scaling.md): `{pillar-merger: 6}`. `events` adds [processes for events](../automation/events.md#give-events-their-own-processes)',
  mongodb: 'the URL of [your own replica set](deploy.md#use-your-own-mongodb)',
  release:
    "an archive from `npm run release` to install instead of the package. Its version must match the CLI's, and [its checksum](deploy.md#check-a-release) must be correct",
  ports: '[different ports](#ports): `{api: 443, redis: 7380}`',
  ssh: 'options for ssh: `[-l, admin]`',
  settings:
    '[settings](settings.md) for one service, or for `all`: `{all: {OTEL_EXPORTER_OTLP_ENDPOINT: "http://traces.example:4318"}}`. Those under `notify` are [that job\'s variables](../operate/monitoring.md#behind-a-proxy)',
  streams:
    'the sizes of the NATS streams: `{audit_mib: 4096, events_mib: 1024, hook_history_mib: 512}`. Add `service_events_mib` to size [`EVENTS_EXTERNAL`](../operate/capacity.md#events-from-your-services), or `shared_files_mib` to allow [shared files](../automation/shared-files.md)',
  root_key: '[a TPM, an HSM or OpenBao](../security/root-key.md) to use instead of a plain root key',
  sign_in:
    '[sign-in](../security/sign-in.md) for people and CI jobs, and [retiring the bootstrap token](../security/bootstrap-token.md)',
  backup:
    '[scheduled backups](../operate/backup.md#schedule-backups): `{at: daily, keep: 14, to: [age1…], send: COMMAND}`. Without it, the newest two daily backups are kept locally',
  notify:
    'a command that is [told when problems appear or clear](../operate/monitoring.md#get-notified), or `{command: …, heartbeat: URL}`',
  exchange: '`true` to run [the exchange](../automation/events.md#start-the-exchange)',
  image: "Colonnade's image, to run [containers](deploy.md#containers)",
  images: "other images for the servers' containers",
  open_files: "each container's limit on open files",
  size: 'in Kubernetes, [`small` or `standard`](../operate/kubernetes.md#sizes)',
  pods: 'in Kubernetes, [settings for every pod](deploy.md#pod-settings)',
  outside: 'in Kubernetes, [the addresses](deploy.md#outside-addresses) of the bridge and the exchange',
  tls_rotator:
    'in Kubernetes, [the certificates to rotate](../operate/kubernetes.md#rotate-ingress-certificates)',
  scale_on_backlog: 'in Kubernetes, `true` to [add mergers when requests queue up](../operate/scaling.md)',
};

const METRICS = { clients: 'Prometheus', hasTls: false };
const PORTS: Readonly<Record<keyof typeof PORT_NAMES, { clients: string; hasTls: boolean }>> = {
  api: { clients: 'the CLI, browsers, Salt masters and your services', hasTls: true },
  api_peers: { clients: "the other hosts' proxies", hasTls: true },
  nats: { clients: "Colonnade's services", hasTls: true },
  nats_routes: { clients: 'the other NATS servers', hasTls: true },
  nats_monitor: { clients: 'only its own host, on loopback', hasTls: false },
  exchange: { clients: 'pillar-api and your services', hasTls: true },
  exchange_routes: { clients: "the exchange's other servers", hasTls: true },
  exchange_monitor: { clients: 'only its own host, on loopback', hasTls: false },
  mongodb: { clients: 'pillar-api, pillar-merger and the other members', hasTls: true },
  redis: { clients: 'Salt masters, pillar-merger and the other Redis servers', hasTls: true },
  sentinel: { clients: 'Salt masters, pillar-merger and the other Sentinels', hasTls: true },
  'pillar-api': { clients: "only its own host's proxy, on loopback", hasTls: false },
  'crypto-kms': METRICS,
  'pillar-merger': METRICS,
  'audit-sink': METRICS,
  'hook-runner': METRICS,
};

export function renderColonnadeYamlPage(): string {
  const ports = (Object.keys(PORTS) as (keyof typeof PORTS)[]).map((name) => [
    inlineCode(name),
    String(DEFAULT_PORTS[PORT_NAMES[name]]),
    PORTS[name].clients,
    PORTS[name].hasTls ? 'yes' : 'no',
  ]);
  return renderPage(
    '`colonnade.yaml`',
    'This file describes an installation to [`colonnade deploy`](../operate/install.md). It needs either `hosts` or `kubernetes`.',
    renderTable(
      ['key', 'meaning'],
      Object.entries(KEYS).map(([key, meaning]) => [inlineCode(key), meaning]),
    ),
    '## Ports',
    "The hosts and your machine must be able to reach every port that isn't on loopback. The last four, and the ports of any extra pillar-merger processes, serve metrics without a password, so close them to everyone else.",
    'Only `api` can be below 1024. Once a cluster is installed, only a restore can change `redis`, `sentinel`, `mongodb`, `nats_routes` and `exchange_routes`.',
    renderTable(['name', 'default', 'who connects', 'TLS'], ports),
  );
}
