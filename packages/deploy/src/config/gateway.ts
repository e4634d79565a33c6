// The gateway is an HAProxy that takes connections from outside a Kubernetes cluster. It passes TLS through, so it
// never sees a pillar or an event.
import { BRIDGE_ALIVE_KEY } from '@colonnade/contracts';
import { ensureCaCertificate } from '../certificates.ts';
import type { DeployConfig } from '../deploy-config.ts';
import { type Installation, listHostsRunningPart } from '../installation.ts';
import { type FileMap, sha256 } from '../text.ts';
import { REDIS_SENTINEL_SERVICE_NAME } from './redis.ts';

export const GATEWAY_NAME = 'gateway';
export const GATEWAY_CONFIG_DIR = '/secret';

const SERVER_BY_ENDPOINT = { bridge: 'redis', exchange: 'exchange' } as const;

const READ_PASSWORD_SCRIPT = `# The Secret may be applied later than the manifests. Meanwhile, the previous pods keep serving.
until sha256sum ${GATEWAY_CONFIG_DIR}/redis-password | grep -qFf ${GATEWAY_CONFIG_DIR}/redis-password.sha256; do
  echo "Waiting for the Secret that was written with this pod's manifest." >&2
  sleep 5
done
export REDIS_PASSWORD="$(cat ${GATEWAY_CONFIG_DIR}/redis-password)"
`;

/** An entry under `outside` in colonnade.yaml, with the server behind it. */
export type GatewayEndpoint = NonNullable<NonNullable<DeployConfig['outside']>['bridge']> & {
  name: keyof typeof SERVER_BY_ENDPOINT;
  part: 'redis' | 'exchange';
  port: number;
};

export function listGatewayEndpoints({ config, ports }: Installation): GatewayEndpoint[] {
  return (['bridge', 'exchange'] as const).flatMap((name) => {
    const endpointConfig = config.outside?.[name];
    const part = SERVER_BY_ENDPOINT[name];
    return endpointConfig
      ? [{ ...endpointConfig, name, part, port: endpointConfig.port ?? ports[part] }]
      : [];
  });
}

/** The pods behind an endpoint. Each has a Service of the same name, whose address outlives the pod. */
export const listBackendPods = (site: Installation, { part }: GatewayEndpoint): string[] =>
  listHostsRunningPart(site, part).map((_, index) => `${part}-${index}`);

export function buildGatewayFiles(site: Installation): FileMap {
  const hasBridge = site.config.outside?.bridge !== undefined;
  const password = hasBridge && site.secrets.get('redis-gateway');
  const sections = listGatewayEndpoints(site).map(
    (endpoint) =>
      renderFrontend(site, endpoint) +
      (endpoint.name === 'bridge' ? renderBridgeBackends : renderExchangeBackend)(site, endpoint),
  );
  return {
    'ca.crt': ensureCaCertificate(site.secrets),
    ...(password && { 'redis-password': password, 'redis-password.sha256': sha256(password) }),
    'haproxy.cfg': `global
  maxconn 8192
  nbthread 1
  # Clients keep their connections forever, and open another if one closes.
  hard-stop-after 1s
defaults
  mode tcp
  # A deleted pod's address may drop packets, and a master waits only two seconds in all.
  timeout connect 500ms
  retries 3
  option redispatch 1
  timeout check 2s
  timeout client 24h
  timeout server 24h
  option tcpka
  clitcpka-idle 60s
  srvtcpka-idle 2s
  srvtcpka-intvl 2s
  srvtcpka-cnt 3
frontend probes
  mode http
  bind :${site.ports.proxy}
${hasBridge ? '  http-request return status 503 if { path /started } { nbsrv(primary) eq 0 }\n' : ''}  http-request return status 200
${sections.join('')}`,
    start: `${hasBridge ? READ_PASSWORD_SCRIPT : ''}# HAProxy resolves names only once, and the Services may not exist yet.
until haproxy -c -f ${GATEWAY_CONFIG_DIR}/haproxy.cfg; do sleep 2; done
exec haproxy -W -db -f ${GATEWAY_CONFIG_DIR}/haproxy.cfg
`,
  };
}

/** The ranges are checked here too, because not every cluster enforces network policies. */
function renderFrontend({ ports }: Installation, { name, part, allow }: GatewayEndpoint): string {
  return `frontend ${name}
  bind :${ports[part]}
${allow.map((range) => `  acl allowed src ${range}\n`).join('')}  tcp-request connection reject unless allowed
`;
}

function renderBridgeBackends(site: Installation, endpoint: GatewayEndpoint): string {
  const renderBackend = (name: string, interval: string, expected: string): string => `backend ${name}
  timeout connect ${interval}
  option tcp-check
  tcp-check send "AUTH colonnade-gateway \${REDIS_PASSWORD}\\r\\nEXISTS ${BRIDGE_ALIVE_KEY}\\r\\nROLE\\r\\nQUIT\\r\\n"
  tcp-check expect rstring ${expected}[[:space:]]+.3[[:space:]]+.6[[:space:]]+master
  default-server check check-ssl verify required ca-file ${GATEWAY_CONFIG_DIR}/ca.crt verifyhost ${REDIS_SENTINEL_SERVICE_NAME} inter ${interval} rise 1 fall 2
${renderServerLines(site, endpoint)}`;
  return `  # A load balancer's health check sends nothing, and Redis would log it as a TLS error.
  tcp-request inspect-delay 5s
  tcp-request content reject unless { req.ssl_hello_type 1 }
  # A primary that was cut off may not know that it has been replaced, so prefer the one that the mergers use.
  use_backend primary_with_mergers if { nbsrv(primary_with_mergers) gt 0 }
  default_backend primary
${renderBackend('primary_with_mergers', site.isCluster ? '500ms' : '2s', ':1')}${renderBackend('primary', '2s', ':[01]')}`;
}

/** Any server will do, and one that is stopping refuses connections, so these need no checks. */
function renderExchangeBackend(site: Installation, endpoint: GatewayEndpoint): string {
  return `  default_backend exchange_servers
backend exchange_servers
  balance roundrobin
${renderServerLines(site, endpoint)}`;
}

const renderServerLines = (site: Installation, endpoint: GatewayEndpoint): string =>
  listBackendPods(site, endpoint)
    .map((pod) => `  server ${pod} ${pod}.${site.config.kubernetes}.svc:${site.ports[endpoint.part]}\n`)
    .join('');
