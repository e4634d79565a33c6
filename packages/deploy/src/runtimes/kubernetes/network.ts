import { GATEWAY_NAME, listGatewayEndpoints } from '../../config/gateway.ts';
import { type Installation, withEventsWorkload } from '../../installation.ts';
import {
  DEFAULT_PORTS,
  isNats,
  type KubernetesWorkloadName,
  type Part,
  SERVICES,
  toPart,
} from '../../parts.ts';
import { buildManifest, type KubernetesManifest } from './manifest.ts';
import { buildSelector, NAME_LABEL } from './pods.ts';

/** The pods that connect to each server. */
const CLIENTS: Partial<Record<Part, readonly string[]>> = {
  nats: [...SERVICES, 'tls-rotator'],
  exchange: ['pillar-api'],
  mongodb: ['mongodb', 'pillar-api', 'pillar-merger'],
  redis: ['redis', 'sentinel', 'pillar-merger'],
  sentinel: ['redis', 'sentinel', 'pillar-merger'],
};

/** The watcher reads `health`. If that fails, it tries the servers' ports to name the cause. */
const WATCHED_WORKLOADS: readonly KubernetesWorkloadName[] = ['pillar-api', 'nats', 'mongodb'];

function listIngestPorts({ config: { settings } }: Installation, part: Part): number[] {
  const port = part === 'audit-sink' ? { ...settings.all, ...settings[part] }.INGEST_PORT : undefined;
  return port ? [Number(port)] : [];
}

/** Ports need names if a Service has more than one. */
export function buildServicePorts(site: Installation, part: Part): object[] {
  const ingest = listIngestPorts(site, part).map((port) => ({ name: 'ingest', port }));
  return [{ ...(ingest.length > 0 && { name: 'http' }), port: DEFAULT_PORTS[part] }, ...ingest];
}

/** Ingress controllers, Prometheus and Salt masters come from namespaces with the label `colonnade/client=true`. */
export function buildNetworkPolicy(site: Installation, name: KubernetesWorkloadName): KubernetesManifest {
  const part = toPart(name);
  const values = ['operator', ...withEventsWorkload(site, CLIENTS[part] ?? [])];
  if (listGatewayEndpoints(site).some((endpoint) => endpoint.part === part)) values.push(GATEWAY_NAME);
  if (site.config.notify && WATCHED_WORKLOADS.includes(name)) values.push('notify');
  const internalPeers = { podSelector: { matchExpressions: [{ key: NAME_LABEL, operator: 'In', values }] } };
  const externalPeers = { namespaceSelector: { matchLabels: { 'colonnade/client': 'true' } } };
  const clients = {
    from: part === 'nats' || part === 'mongodb' ? [internalPeers] : [internalPeers, externalPeers],
    ports: [{ port: DEFAULT_PORTS[part] }],
  };
  const routes = isNats(part) && {
    from: [{ podSelector: buildSelector(part) }],
    ports: [{ port: DEFAULT_PORTS[`${part}Routes`] }],
  };
  // A kube-apiserver is not in any namespace, so the port is open to all. Callers authenticate to audit-sink with a
  // certificate or token.
  const ingest = listIngestPorts(site, part).map((port) => ({ ports: [{ port }] }));
  const ingress = [clients, ...(routes ? [routes] : []), ...ingest];
  return buildManifest('networking.k8s.io/v1', 'NetworkPolicy', name, {
    spec: { podSelector: buildSelector(name), policyTypes: ['Ingress'], ingress },
  });
}
