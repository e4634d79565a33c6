// Enforces the ingress rules of network policies with nftables, in place of a network plugin such as Calico.
import type { KubeApi, Labels, Resource } from './api.ts';
import { POD_RANGE } from './network.ts';

type Selector = {
  matchLabels?: Labels;
  matchExpressions?: { key: string; operator: string; values?: string[] }[];
};
type Peer = {
  podSelector?: Selector;
  namespaceSelector?: Selector;
  ipBlock?: { cidr: string; except?: string[] };
};
type Port = { protocol: string; port?: number | string; endPort?: number };
type Policy = Resource & {
  spec: { podSelector: Selector; policyTypes: string[]; ingress?: { from?: Peer[]; ports?: Port[] }[] };
};
type Pod = Resource & {
  spec: { hostNetwork?: boolean; containers: { ports?: { name?: string; containerPort: number }[] }[] };
  status: { podIP?: string };
};
type State = { pods: Pod[]; namespaces: Resource[]; policies: Policy[] };

/** kube-proxy marks the packets whose source it will replace. On another node, no `ipBlock` would match them. */
const KEEPS_SOURCE = 'meta mark & 0x4000 == 0';

/** @param load replaces the node's rules */
export function enforceNetworkPolicies(api: KubeApi, load: (rules: string) => Promise<unknown>): void {
  const pods = api.watch<Pod>('/api/v1/pods', update);
  const namespaces = api.watch('/api/v1/namespaces', update);
  const policies = api.watch<Policy>('/apis/networking.k8s.io/v1/networkpolicies', update);
  let loadedRules = '';
  let lastReload = Promise.resolve();

  async function reload(): Promise<void> {
    const rules = renderNftTable({
      pods: [...pods.values()].filter(({ spec, status }) => status.podIP && !spec.hostNetwork),
      namespaces: [...namespaces.values()],
      policies: [...policies.values()].filter(({ spec }) => spec.policyTypes.includes('Ingress')),
    });
    if (rules !== loadedRules) await load(rules);
    loadedRules = rules;
  }

  function update(): Promise<void> {
    lastReload = lastReload.then(reload, reload);
    return lastReload;
  }
}

function renderNftTable(state: State): string {
  // A real plugin learns a pod's address before the pod starts. We learn it later, and let the pod pass until then.
  const unknownPodRules = formatAddressSet(state.pods).map(
    (knownAddresses) => `ip saddr ${POD_RANGE} ip saddr != ${knownAddresses} accept`,
  );
  return `table ip policies
delete table ip policies
table ip policies {
chain forward {
type filter hook forward priority 0
ct state established,related accept
${[...unknownPodRules, ...state.pods.flatMap((pod) => buildPodRules(pod, state))].join('\n')}
}
}\n`;
}

function buildPodRules(pod: Pod, state: State): string[] {
  const policies = state.policies.filter(
    ({ metadata, spec }) => metadata.namespace === pod.metadata.namespace && matches(pod, spec.podSelector),
  );
  if (policies.length === 0) return [];
  const acceptRules = policies
    .flatMap(({ spec }) => spec.ingress ?? [])
    .flatMap(({ from, ports }) => {
      const sources = from?.flatMap((peer) => buildSourceMatches(peer, pod, state)) ?? [''];
      const targets = ports?.flatMap((port) => buildPortMatches(port, pod)) ?? [''];
      return sources.flatMap((source) => targets.map((target) => `${source} ${target} accept`));
    });
  return [...acceptRules, 'drop'].map((rule) => `ip daddr ${pod.status.podIP} ${rule}`);
}

function buildSourceMatches(
  { ipBlock, podSelector, namespaceSelector }: Peer,
  target: Pod,
  state: State,
): string[] {
  if (ipBlock) {
    const exceptions = (ipBlock.except ?? []).map((range) => `ip saddr != ${range}`).join(' ');
    return ipBlock.cidr.includes(':') ? [] : [`${KEEPS_SOURCE} ip saddr ${ipBlock.cidr} ${exceptions}`];
  }
  const namespaces = namespaceSelector
    ? state.namespaces
        .filter((namespace) => matches(namespace, namespaceSelector))
        .map(({ metadata }) => metadata.name)
    : [target.metadata.namespace];
  const pods = state.pods.filter(
    (pod) => namespaces.includes(pod.metadata.namespace) && matches(pod, podSelector),
  );
  return formatAddressSet(pods).map((addresses) => `ip saddr ${addresses}`);
}

function buildPortMatches({ protocol, port, endPort }: Port, { spec }: Pod): string[] {
  const match = `${protocol.toLowerCase()} dport`;
  if (typeof port !== 'string') return [`${match} ${port ?? '1-65535'}${endPort ? `-${endPort}` : ''}`];
  const namedPorts = spec.containers.flatMap(({ ports = [] }) => ports).filter(({ name }) => name === port);
  return namedPorts.map(({ containerPort }) => `${match} ${containerPort}`);
}

/** Returns the pods' addresses as one set, or nothing, because nftables has no empty sets. */
const formatAddressSet = (pods: readonly Pod[]): string[] =>
  pods.length > 0 ? [`{ ${pods.map(({ status }) => status.podIP).join(', ')} }`] : [];

function matches({ metadata: { labels = {} } }: Resource, selector: Selector = {}): boolean {
  const { matchLabels = {}, matchExpressions = [] } = selector;
  return (
    Object.entries(matchLabels).every(([key, value]) => labels[key] === value) &&
    matchExpressions.every(({ key, operator, values }) => {
      const isFound = labels[key] !== undefined && (values?.includes(labels[key]) ?? true);
      return isFound === ['In', 'Exists'].includes(operator);
    })
  );
}
