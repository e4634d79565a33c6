import { readdirSync } from 'node:fs';
import { authority } from '../certificates.ts';
import { filesOf } from '../config/files.ts';
import { hostsOf, type Installation, isStateless } from '../installation.ts';
import { isNats, isService, PARTS, type Part, PORTS, SERVICES } from '../parts.ts';
import { digest, type Files, toYaml } from '../text.ts';
import { commandPod, NAME_LABEL, partPod, selectorOf } from './pods.ts';

type Manifest = { apiVersion: string; kind: string; metadata: { name: string } };

const manifest = (apiVersion: string, kind: string, name: string, body: object): Manifest => ({
  apiVersion,
  kind,
  metadata: { name },
  ...body,
});
const secret = (name: string, stringData: Files) => manifest('v1', 'Secret', name, { stringData });

/** Which pods connect to a server. */
const CLIENTS: Partial<Record<Part, readonly string[]>> = {
  nats: [...SERVICES, 'tls-rotator'],
  exchange: ['pillar-api'],
  mongodb: ['mongodb', 'pillar-api', 'pillar-merger'],
  redis: ['redis', 'sentinel', 'pillar-merger'],
  sentinel: ['sentinel', 'pillar-merger'],
};

/** What `deploy provision` and `doctor` need: neither the root key nor the key of a CA. */
const OPERATOR_SECRETS = [
  'provisioner.nk',
  'operator.nk',
  'backup.nk',
  'admin-token',
  'redis-admin',
  'sentinel',
  'mongodb-members',
  'mongodb-admin',
  'mongodb-pillar-api',
  'mongodb-pillar-merger',
];

/** A kustomization. Only `secrets.yaml` holds secrets. */
export function kubernetesFiles(site: Installation, namespace: string): Files {
  const parts = PARTS.filter((part) => hostsOf(site, part).length > 0);
  const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' };
  const groups: [string, Manifest[]][] = [
    ['namespace', [manifest('v1', 'Namespace', namespace, { metadata: { name: namespace, labels } })]],
    ...parts.map((part): [string, Manifest[]] => [part, partManifests(site, part)]),
    ['operator', operatorManifests(site)],
  ];
  const rotator = secret('tls-rotator-nats', {
    'nkey-seed': site.secrets.nkey('tls-rotator').seed,
    'ca.crt': authority(site.secrets),
  });
  const isSecret = ({ kind }: Manifest) => kind === 'Secret';
  const text = (manifests: Manifest[]) => manifests.map(toYaml).join('---\n');
  const files = {
    ...Object.fromEntries(
      groups.map(([name, all]) => [`${name}.yaml`, text(all.filter((one) => !isSecret(one)))]),
    ),
    'secrets.yaml': text([...groups.flatMap(([, all]) => all.filter(isSecret)), rotator]),
  };
  const kustomization = { apiVersion: 'kustomize.config.k8s.io/v1beta1', kind: 'Kustomization', namespace };
  return { ...files, 'kustomization.yaml': toYaml({ ...kustomization, resources: Object.keys(files) }) };
}

function partManifests(site: Installation, part: Part): Manifest[] {
  const files = Object.fromEntries(
    hostsOf(site, part).flatMap((host, pod) =>
      Object.entries(filesOf(site, { part, host })).map(([name, text]) => [`${pod}.${name}`, text]),
    ),
  );
  const selector = selectorOf(part);
  const scrape = isService(part) && {
    'prometheus.io/scrape': 'true',
    'prometheus.io/port': String(PORTS[part]),
  };
  const metadata = {
    labels: selector.matchLabels,
    annotations: { 'colonnade/files': digest(files), ...scrape },
  };
  const workload = { selector, minReadySeconds: 10, template: { metadata, spec: partPod(site, part) } };
  const headless = !isStateless(part) && { clusterIP: 'None', publishNotReadyAddresses: true };
  return [
    secret(part, files),
    manifest('v1', 'Service', part, {
      spec: { ...headless, selector: selector.matchLabels, ports: [{ port: PORTS[part] }] },
    }),
    ...(isStateless(part)
      ? [manifest('apps/v1', 'Deployment', part, { spec: workload }), autoscaler(part)]
      : [statefulSet(site, part, workload)]),
    manifest('policy/v1', 'PodDisruptionBudget', part, { spec: { maxUnavailable: 1, selector } }),
    networkPolicy(part),
  ];
}

function statefulSet(site: Installation, part: Part, workload: object): Manifest {
  const storage = ['redis', 'sentinel', 'crypto-kms'].includes(part) ? '1Gi' : '20Gi';
  const claim = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage } } };
  return manifest('apps/v1', 'StatefulSet', part, {
    spec: {
      serviceName: part,
      replicas: hostsOf(site, part).length,
      podManagementPolicy: 'Parallel',
      ...workload,
      volumeClaimTemplates: [{ metadata: { name: 'state' }, spec: claim }],
    },
  });
}

function autoscaler(part: Part): Manifest {
  const cpu = {
    type: 'Resource',
    resource: { name: 'cpu', target: { type: 'Utilization', averageUtilization: 100 } },
  };
  const lag = {
    type: 'Pods',
    pods: {
      metric: { name: 'colonnade_merger_backlog_seconds' },
      target: { type: 'AverageValue', averageValue: '200m' },
    },
  };
  const scaleTargetRef = { apiVersion: 'apps/v1', kind: 'Deployment', name: part };
  const metrics = part === 'pillar-merger' ? [cpu, lag] : [cpu];
  return manifest('autoscaling/v2', 'HorizontalPodAutoscaler', part, {
    spec: { scaleTargetRef, minReplicas: 2, maxReplicas: 12, metrics },
  });
}

/** Ingress controllers, Prometheus and Salt masters come from namespaces with the label `colonnade/client=true`. */
function networkPolicy(part: Part): Manifest {
  const values = ['operator', ...(CLIENTS[part] ?? [])];
  const inside = { podSelector: { matchExpressions: [{ key: NAME_LABEL, operator: 'In', values }] } };
  const outside = { namespaceSelector: { matchLabels: { 'colonnade/client': 'true' } } };
  const clients = {
    from: part === 'nats' || part === 'mongodb' ? [inside] : [inside, outside],
    ports: [{ port: PORTS[part] }],
  };
  const routes = isNats(part) && {
    from: [{ podSelector: selectorOf(part) }],
    ports: [{ port: PORTS[`${part}Routes`] }],
  };
  const ingress = routes ? [clients, routes] : [clients];
  return manifest('networking.k8s.io/v1', 'NetworkPolicy', part, {
    spec: { podSelector: selectorOf(part), policyTypes: ['Ingress'], ingress },
  });
}

function operatorManifests(site: Installation): Manifest[] {
  const names = [
    ...OPERATOR_SECRETS,
    ...(site.description.exchange ? ['exchange-key'] : []),
    ...readdirSync(site.secrets.path('')).filter((name) => name.endsWith('.crt')),
  ];
  const files = {
    ...Object.fromEntries(names.map((name) => [name, site.secrets.get(name)])),
    'colonnade.yaml': toYaml(site.description),
  };
  const items = Object.keys(files).map((key) => ({
    key,
    path: names.includes(key) ? `secrets/${key}` : key,
  }));
  const volumes = [{ name: 'site', secret: { secretName: 'operator', defaultMode: 0o440, items } }];
  const template = (...words: string[]) => ({
    metadata: { labels: selectorOf('operator').matchLabels },
    spec: { ...commandPod(site, words), volumes },
  });
  return [
    secret('operator', files),
    // A Job cannot be changed, so each description has its own.
    manifest('batch/v1', 'Job', `provision-${digest(files)}`, {
      spec: { ttlSecondsAfterFinished: 86_400, template: template('deploy', 'provision') },
    }),
    manifest('batch/v1', 'CronJob', 'doctor', {
      spec: { schedule: '@daily', jobTemplate: { spec: { backoffLimit: 0, template: template('doctor') } } },
    }),
  ];
}
