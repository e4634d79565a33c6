// The objects that let masters and services outside the cluster connect.
import { isIPv4 } from 'node:net';
import {
  buildGatewayFiles,
  GATEWAY_CONFIG_DIR,
  GATEWAY_NAME,
  type GatewayEndpoint,
  listBackendPods,
  listGatewayEndpoints,
} from '../../config/gateway.ts';
import { getImage, type Installation } from '../../installation.ts';
import { isProductionAddress } from '../../rehearsal.ts';
import { computeDigest } from '../../text.ts';
import { buildHttpProbe } from './lifecycle.ts';
import { buildManifest, type KubernetesManifest } from './manifest.ts';
import { buildPodTemplate } from './pod-settings.ts';
import { buildSelector, buildSpreadConstraints, CONTAINER_SECURITY_CONTEXT, POD_DEFAULTS } from './pods.ts';
import { getResourceRequests } from './resources.ts';
import { buildSecret } from './secrets.ts';

/** How long a load balancer may take to notice that a node has gained or lost its gateway. */
const LOAD_BALANCER_DELAY_S = 15;

/** The gateway's group of objects, if colonnade.yaml has an address under `outside`. */
export function buildGatewayManifestGroups(site: Installation): [string, KubernetesManifest[]][] {
  const endpoints = listGatewayEndpoints(site);
  if (endpoints.length === 0) return [];
  const selector = buildSelector(GATEWAY_NAME);
  const files = buildGatewayFiles(site);
  const { 'redis-password': password, ...data } = files;
  const metadata = { labels: selector.matchLabels, annotations: { 'colonnade/files': computeDigest(files) } };
  const template = buildPodTemplate(site, metadata, buildGatewayPod(site));
  const ingress = endpoints.map(({ allow, part }) => ({
    from: allow.map((cidr) => ({ ipBlock: { cidr } })),
    ports: [{ port: site.ports[part] }],
  }));
  const manifests = [
    buildSecret(GATEWAY_NAME, password === undefined ? {} : { 'redis-password': password }),
    buildManifest('v1', 'ConfigMap', GATEWAY_NAME, { data }),
    ...endpoints.flatMap((endpoint) => [
      ...(wouldDivertProduction(site, endpoint) ? [] : [buildExternalService(site, endpoint)]),
      ...buildPodServices(site, endpoint),
    ]),
    buildManifest('apps/v1', 'Deployment', GATEWAY_NAME, {
      spec: { replicas: site.isCluster ? 2 : 1, selector, minReadySeconds: LOAD_BALANCER_DELAY_S, template },
    }),
    buildManifest('policy/v1', 'PodDisruptionBudget', GATEWAY_NAME, {
      spec: { maxUnavailable: 1, selector },
    }),
    buildManifest('networking.k8s.io/v1', 'NetworkPolicy', GATEWAY_NAME, {
      spec: { podSelector: selector, policyTypes: ['Ingress'], ingress },
    }),
  ];
  return [[GATEWAY_NAME, manifests]];
}

/** A NodePort claims no address, and Kubernetes refuses a port that is taken. */
const wouldDivertProduction = (site: Installation, { type, name }: GatewayEndpoint): boolean =>
  type !== 'NodePort' && isProductionAddress(site, `outside.${name}`);

function buildExternalService({ ports }: Installation, endpoint: GatewayEndpoint): KubernetesManifest {
  const { type, address, port, allow, annotations, part } = endpoint;
  const name = `${endpoint.name}-outside`;
  // Some load balancers refuse a Service that asks for its address both in a field and in an annotation.
  const asksForAddress = isIPv4(address) && !Object.values(annotations ?? {}).includes(address);
  const specByType = {
    LoadBalancer: {
      type,
      loadBalancerSourceRanges: allow,
      ...(asksForAddress && { loadBalancerIP: address }),
    },
    NodePort: { type },
    ExternalIP: { externalIPs: [address] },
  };
  return buildManifest('v1', 'Service', name, {
    metadata: { name, ...(annotations && { annotations }) },
    spec: {
      ...specByType[type],
      // Otherwise a node replaces the client's address with its own, and the allowed ranges mean nothing.
      externalTrafficPolicy: 'Local',
      selector: buildSelector(GATEWAY_NAME).matchLabels,
      ports: [{ port, targetPort: ports[part], ...(type === 'NodePort' && { nodePort: port }) }],
    },
  });
}

/** A name server may return a pod's previous address for half a minute, but a Service follows the pod at once. */
function buildPodServices(site: Installation, endpoint: GatewayEndpoint): KubernetesManifest[] {
  return listBackendPods(site, endpoint).map((pod) =>
    buildManifest('v1', 'Service', pod, {
      spec: {
        selector: { 'statefulset.kubernetes.io/pod-name': pod },
        // The gateway checks Redis itself, and a primary must stay reachable while it hands over.
        publishNotReadyAddresses: endpoint.part === 'redis',
        ports: [{ port: site.ports[endpoint.part] }],
      },
    }),
  );
}

function buildGatewayPod(site: Installation) {
  const buildProbe = (path: string) => buildHttpProbe(path, site.ports.proxy);
  const container = {
    name: GATEWAY_NAME,
    image: getImage(site, 'proxy'),
    command: ['/bin/sh', '-e', `${GATEWAY_CONFIG_DIR}/start`],
    // Only a new pod must find the primary, or a failover would take every gateway out of its Service. The delay is
    // there because HAProxy counts a server as up until its first check.
    startupProbe: {
      ...buildProbe('/started'),
      initialDelaySeconds: 4,
      periodSeconds: 2,
      failureThreshold: 300,
    },
    readinessProbe: buildProbe('/'),
    livenessProbe: { ...buildProbe('/'), failureThreshold: 6 },
    lifecycle: { preStop: { exec: { command: ['sleep', String(LOAD_BALANCER_DELAY_S)] } } },
    resources: { requests: getResourceRequests(site, 'proxy') },
    securityContext: CONTAINER_SECURITY_CONTEXT,
    volumeMounts: [{ name: 'files', mountPath: GATEWAY_CONFIG_DIR, readOnly: true }],
  };
  const sources = [{ configMap: { name: GATEWAY_NAME } }, { secret: { name: GATEWAY_NAME } }];
  return {
    ...POD_DEFAULTS,
    topologySpreadConstraints: buildSpreadConstraints(GATEWAY_NAME),
    containers: [container],
    volumes: [{ name: 'files', projected: { defaultMode: 0o440, sources } }],
  };
}
