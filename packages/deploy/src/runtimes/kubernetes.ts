import { PAUSED } from '../backup/manifest.ts';
import { authority } from '../certificates.ts';
import { filesOf } from '../config/files.ts';
import { natsSpaceMib } from '../config/nats.ts';
import {
  hostsOf,
  type Installation,
  type Instance,
  isStateless,
  minimumOf,
  workloadsOf,
} from '../installation.ts';
import {
  DEFAULT_PORTS,
  isNats,
  isService,
  PARTS,
  type Part,
  partOf,
  SERVICES,
  type Workload,
} from '../parts.ts';
import { digest, type Files, toYaml } from '../text.ts';
import { commandPod, hasOwnAccount, NAME_LABEL, operatorSecrets, partPod, selectorOf } from './pods.ts';

type Manifest = { apiVersion: string; kind: string; metadata: { name: string } };

const manifest = (apiVersion: string, kind: string, name: string, body: object): Manifest => ({
  apiVersion,
  kind,
  metadata: { name },
  ...body,
});
/** `kubectl apply` removes a dropped key from `data`, but not from `stringData`. */
function secret(name: string, files: Files): Manifest {
  const data = Object.entries(files).map(([key, text]) => [key, Buffer.from(text).toString('base64')]);
  return manifest('v1', 'Secret', name, { data: Object.fromEntries(data) });
}

/** The pods that connect to each server. */
const CLIENTS: Partial<Record<Part, readonly string[]>> = {
  nats: [...SERVICES, 'tls-rotator'],
  exchange: ['pillar-api'],
  mongodb: ['mongodb', 'pillar-api', 'pillar-merger'],
  redis: ['redis', 'sentinel', 'pillar-merger'],
  sentinel: ['sentinel', 'pillar-merger'],
};

/** The Deployment or StatefulSet of a part, as `KIND/NAME`. */
export const workloadOf = (name: Workload): string =>
  `${isStateless(partOf(name)) ? 'deployments' : 'statefulsets'}/${name}`;

/** A pod's volume claim, under the name that its StatefulSet expects. */
export const claimOf = (site: Installation, { part, host }: Instance): Manifest =>
  manifest('v1', 'PersistentVolumeClaim', `state-${host.split('.')[0]}`, { spec: claimSpec(site, part) });

/** All objects of an installation, in named groups. Creates missing secrets. */
export function manifestsOf(site: Installation): [string, Manifest[]][] {
  const name = String(site.description.kubernetes);
  const parts = PARTS.filter((part) => hostsOf(site, part).length > 0);
  const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' };
  const rotator = secret('tls-rotator-nats', {
    'nkey-seed': site.secrets.nkey('tls-rotator').seed,
    'ca.crt': authority(site.secrets),
  });
  return [
    ['namespace', [manifest('v1', 'Namespace', name, { metadata: { name, labels } })]],
    ...parts.map((part): [string, Manifest[]] => [part, partManifests(site, part)]),
    ['backup', [secret('operator', operatorFiles(site)), ...backupAccount(site)]],
    ['operator', [...jobs(site), rotator]],
  ];
}

/** Builds the files of a kustomization. Only `secrets.yaml` contains secrets. */
export function kubernetesFiles(site: Installation, namespace: string): Files {
  const groups = manifestsOf(site);
  const isSecret = ({ kind }: Manifest) => kind === 'Secret';
  const text = (manifests: Manifest[]) => manifests.map(toYaml).join('---\n');
  const files = {
    ...Object.fromEntries(
      groups.map(([name, all]) => [`${name}.yaml`, text(all.filter((one) => !isSecret(one)))]),
    ),
    'secrets.yaml': text(groups.flatMap(([, all]) => all.filter(isSecret))),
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
  return [
    secret(part, files),
    ...workloadsOf(site, [part]).flatMap((name) => workloadManifests(site, name, files)),
  ];
}

function workloadManifests(site: Installation, name: Workload, files: Files): Manifest[] {
  const part = partOf(name);
  const selector = selectorOf(name);
  const scrape = hasOpenMetrics(site, part) && {
    'prometheus.io/scrape': 'true',
    'prometheus.io/port': String(DEFAULT_PORTS[part]),
  };
  const metadata = {
    labels: selector.matchLabels,
    annotations: { 'colonnade/files': digest(files), ...scrape },
  };
  const workload = { selector, minReadySeconds: 10, template: { metadata, spec: partPod(site, name) } };
  const headless = !isStateless(part) && { clusterIP: 'None', publishNotReadyAddresses: true };
  return [
    ...(hasOwnAccount(site, part) ? [manifest('v1', 'ServiceAccount', part, {})] : []),
    manifest('v1', 'Service', name, {
      spec: { ...headless, selector: selector.matchLabels, ports: servicePorts(site, part) },
    }),
    ...(isStateless(part)
      ? [manifest('apps/v1', 'Deployment', name, { spec: workload }), autoscaler(site, name)]
      : [statefulSet(site, part, workload)]),
    manifest('policy/v1', 'PodDisruptionBudget', name, { spec: { maxUnavailable: 1, selector } }),
    networkPolicy(site, name),
  ];
}

function ingestPorts({ description: { settings } }: Installation, part: Part): number[] {
  const port = part === 'audit-sink' ? { ...settings.all, ...settings[part] }.INGEST_PORT : undefined;
  return port ? [Number(port)] : [];
}

/** Ports need names if a Service has more than one. */
function servicePorts(site: Installation, part: Part): object[] {
  const ingest = ingestPorts(site, part).map((port) => ({ name: 'ingest', port }));
  return [{ ...(ingest.length > 0 && { name: 'http' }), port: DEFAULT_PORTS[part] }, ...ingest];
}

/**
 * Whether a part's metrics can be read without a token. Annotation-based scraping sends none, but pillar-api requires
 * one by default.
 */
function hasOpenMetrics({ description: { settings } }: Installation, part: Part): boolean {
  if (part !== 'pillar-api') return isService(part);
  return { ...settings.all, ...settings[part] }.METRICS_ANONYMOUS === 'true';
}

/**
 * A StatefulSet's claim size is immutable, so Kubernetes rejects a change that would make the streams outgrow the
 * volume.
 */
function claimSpec(site: Installation, part: Part): object {
  const gib =
    part === 'nats'
      ? (site.description.streams.volume_gib ?? Math.max(20, Math.ceil(natsSpaceMib(site) / 1024)))
      : 20;
  const storage = ['redis', 'sentinel', 'crypto-kms'].includes(part) ? '1Gi' : `${gib}Gi`;
  return { accessModes: ['ReadWriteOnce'], resources: { requests: { storage } } };
}

function statefulSet(site: Installation, part: Part, workload: object): Manifest {
  return manifest('apps/v1', 'StatefulSet', part, {
    spec: {
      serviceName: part,
      replicas: hostsOf(site, part).length,
      podManagementPolicy: 'Parallel',
      ...workload,
      volumeClaimTemplates: [{ metadata: { name: 'state' }, spec: claimSpec(site, part) }],
    },
  });
}

function autoscaler(site: Installation, name: Workload): Manifest {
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
  const scaleTargetRef = { apiVersion: 'apps/v1', kind: 'Deployment', name };
  // Use the backlog metric only on request, because an autoscaler never scales down while one of its metrics is
  // missing.
  const metrics = name === 'pillar-merger' && site.description.scale_on_backlog ? [cpu, lag] : [cpu];
  const minReplicas = minimumOf(site, name);
  return manifest('autoscaling/v2', 'HorizontalPodAutoscaler', name, {
    spec: { scaleTargetRef, minReplicas, maxReplicas: Math.max(12, minReplicas), metrics },
  });
}

/** Ingress controllers, Prometheus and Salt masters come from namespaces with the label `colonnade/client=true`. */
function networkPolicy(site: Installation, name: Workload): Manifest {
  const part = partOf(name);
  const values = ['operator', ...workloadsOf(site, CLIENTS[part] ?? [])];
  const inside = { podSelector: { matchExpressions: [{ key: NAME_LABEL, operator: 'In', values }] } };
  const outside = { namespaceSelector: { matchLabels: { 'colonnade/client': 'true' } } };
  const clients = {
    from: part === 'nats' || part === 'mongodb' ? [inside] : [inside, outside],
    ports: [{ port: DEFAULT_PORTS[part] }],
  };
  const routes = isNats(part) && {
    from: [{ podSelector: selectorOf(part) }],
    ports: [{ port: DEFAULT_PORTS[`${part}Routes`] }],
  };
  // A kube-apiserver is not in any namespace, so the port is open to all. Callers authenticate to audit-sink with a
  // certificate or token.
  const ingest = ingestPorts(site, part).map((port) => ({ ports: [{ port }] }));
  const ingress = [clients, ...(routes ? [routes] : []), ...ingest];
  return manifest('networking.k8s.io/v1', 'NetworkPolicy', name, {
    spec: { podSelector: selectorOf(name), policyTypes: ['Ingress'], ingress },
  });
}

function operatorFiles(site: Installation): Files {
  return {
    ...Object.fromEntries(operatorSecrets(site).map((name) => [name, site.secrets.get(name)])),
    'colonnade.yaml': toYaml(site.description),
  };
}

/** The account of the `backup` pod, which can only scale the services that a backup pauses. */
function backupAccount(site: Installation): Manifest[] {
  const [apiGroup, name] = ['rbac.authorization.k8s.io', 'backup'];
  const rules = workloadsOf(site, PAUSED).map((part) => ({
    apiGroups: ['apps'],
    resources: [workloadOf(part).replace(part, 'scale')],
    resourceNames: [part],
    verbs: ['patch'],
  }));
  return [
    manifest('v1', 'ServiceAccount', name, {}),
    manifest(`${apiGroup}/v1`, 'Role', name, { rules }),
    manifest(`${apiGroup}/v1`, 'RoleBinding', name, {
      roleRef: { apiGroup, kind: 'Role', name },
      subjects: [{ kind: 'ServiceAccount', name }],
    }),
  ];
}

function jobs(site: Installation): Manifest[] {
  const template = (...words: string[]) => ({
    metadata: { labels: selectorOf('operator').matchLabels },
    spec: commandPod(site, words),
  });
  return [
    // Jobs are immutable, so each version of the configuration gets its own.
    manifest('batch/v1', 'Job', `provision-${digest(operatorFiles(site))}`, {
      spec: { ttlSecondsAfterFinished: 86_400, template: template('deploy', 'provision') },
    }),
    manifest('batch/v1', 'CronJob', 'doctor', {
      spec: { schedule: '@daily', jobTemplate: { spec: { backoffLimit: 0, template: template('doctor') } } },
    }),
  ];
}
