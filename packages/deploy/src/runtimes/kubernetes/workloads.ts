import {
  getMinReplicas,
  type Installation,
  type Instance,
  isStateless,
  listHostsRunningPart,
} from '../../installation.ts';
import { DEFAULT_PORTS, isService, type KubernetesWorkloadName, type Part, toPart } from '../../parts.ts';
import type { FileMap } from '../../text.ts';
import { computeRestartDigest } from './lifecycle.ts';
import { buildManifest, type KubernetesManifest } from './manifest.ts';
import { buildNetworkPolicy, buildServicePorts } from './network.ts';
import { buildPodTemplate } from './pod-settings.ts';
import { buildPartPod, buildSelector, hasServiceAccount } from './pods.ts';
import { getVolumeSizeGib } from './resources.ts';

/** The Deployment or StatefulSet of a part, as `KIND/NAME`. */
export const getWorkloadRef = (name: KubernetesWorkloadName): string =>
  `${isStateless(toPart(name)) ? 'deployments' : 'statefulsets'}/${name}`;

/** A pod's volume claim, under the name that its StatefulSet expects. */
export const buildVolumeClaim = (site: Installation, { part, host }: Instance): KubernetesManifest =>
  buildManifest('v1', 'PersistentVolumeClaim', `state-${host.split('.')[0]}`, {
    spec: buildClaimSpec(site, part),
  });

export function buildWorkloadManifests(
  site: Installation,
  name: KubernetesWorkloadName,
  files: FileMap,
): KubernetesManifest[] {
  const part = toPart(name);
  const selector = buildSelector(name);
  const scrape = hasAnonymousMetrics(site, part) && {
    'prometheus.io/scrape': 'true',
    'prometheus.io/port': String(DEFAULT_PORTS[part]),
  };
  const metadata = {
    labels: selector.matchLabels,
    annotations: { 'colonnade/files': computeRestartDigest(part, files), ...scrape },
  };
  const workload = {
    selector,
    minReadySeconds: 10,
    template: buildPodTemplate(site, metadata, buildPartPod(site, name)),
  };
  const headless = !isStateless(part) && { clusterIP: 'None', publishNotReadyAddresses: true };
  return [
    ...(hasServiceAccount(site, part) ? [buildManifest('v1', 'ServiceAccount', part, {})] : []),
    buildManifest('v1', 'Service', name, {
      spec: { ...headless, selector: selector.matchLabels, ports: buildServicePorts(site, part) },
    }),
    isStateless(part)
      ? buildManifest('apps/v1', 'Deployment', name, { spec: workload })
      : buildStatefulSet(site, part, workload),
    ...(isStateless(part) || part === 'crypto-kms' ? [buildAutoscaler(site, name)] : []),
    buildManifest('policy/v1', 'PodDisruptionBudget', name, {
      spec: { ...buildDisruptionBudget(site, part), selector },
    }),
    buildNetworkPolicy(site, name),
  ];
}

/**
 * Whether a part's metrics can be read without a token. Annotation-based scraping sends none, but pillar-api requires
 * one by default.
 */
function hasAnonymousMetrics({ config: { settings } }: Installation, part: Part): boolean {
  if (part !== 'pillar-api') return isService(part);
  return { ...settings.all, ...settings[part] }.METRICS_ANONYMOUS === 'true';
}

/** An extra audit-sink never becomes ready, so with `maxUnavailable` it would use up the budget and block drains. */
function buildDisruptionBudget(site: Installation, part: Part): object {
  return part === 'audit-sink'
    ? { minAvailable: listHostsRunningPart(site, part).length - 1 }
    : { maxUnavailable: 1 };
}

export function buildClaimSpec(site: Installation, part: Part | 'backups'): object {
  const storageClassName = site.config.pods?.storage_class;
  return {
    accessModes: ['ReadWriteOnce'],
    resources: { requests: { storage: `${getVolumeSizeGib(site, part)}Gi` } },
    ...(storageClassName && { storageClassName }),
  };
}

function buildStatefulSet(site: Installation, part: Part, workload: object): KubernetesManifest {
  return buildManifest('apps/v1', 'StatefulSet', part, {
    spec: {
      serviceName: part,
      replicas: listHostsRunningPart(site, part).length,
      podManagementPolicy: 'Parallel',
      ...workload,
      volumeClaimTemplates: [{ metadata: { name: 'state' }, spec: buildClaimSpec(site, part) }],
    },
  });
}

function buildAutoscaler(site: Installation, name: KubernetesWorkloadName): KubernetesManifest {
  const kind = isStateless(toPart(name)) ? 'Deployment' : 'StatefulSet';
  // Both targets are half a core. The pods that request less would otherwise multiply under a light load.
  const target =
    kind === 'Deployment' && site.isCluster
      ? { type: 'Utilization', averageUtilization: 100 }
      : { type: 'AverageValue', averageValue: '500m' };
  const cpu = { type: 'Resource', resource: { name: 'cpu', target } };
  const backlog = {
    type: 'Pods',
    pods: {
      metric: { name: 'colonnade_merger_backlog_seconds' },
      target: { type: 'AverageValue', averageValue: '200m' },
    },
  };
  const scaleTargetRef = { apiVersion: 'apps/v1', kind, name };
  // Use the backlog metric only on request, because an autoscaler never scales down while one of its metrics is
  // missing.
  const metrics = name === 'pillar-merger' && site.config.scale_on_backlog ? [cpu, backlog] : [cpu];
  const minReplicas = getMinReplicas(site, name);
  return buildManifest('autoscaling/v2', 'HorizontalPodAutoscaler', name, {
    spec: { scaleTargetRef, minReplicas, maxReplicas: Math.max(12, minReplicas), metrics },
  });
}
