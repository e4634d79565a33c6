import { hostsOf, type Installation, type Instance, isStateless, minimumOf } from '../../installation.ts';
import { DEFAULT_PORTS, isService, type Part, partOf, type Workload } from '../../parts.ts';
import type { Files } from '../../text.ts';
import { restartDigestOf } from './lifecycle.ts';
import { type Manifest, manifest } from './manifest.ts';
import { networkPolicy, servicePorts } from './network.ts';
import { podTemplate } from './pod-settings.ts';
import { hasOwnAccount, partPod, selectorOf } from './pods.ts';
import { volumeGibOf } from './resources.ts';

/** The Deployment or StatefulSet of a part, as `KIND/NAME`. */
export const workloadOf = (name: Workload): string =>
  `${isStateless(partOf(name)) ? 'deployments' : 'statefulsets'}/${name}`;

/** A pod's volume claim, under the name that its StatefulSet expects. */
export const claimOf = (site: Installation, { part, host }: Instance): Manifest =>
  manifest('v1', 'PersistentVolumeClaim', `state-${host.split('.')[0]}`, {
    spec: buildClaimSpec(site, part),
  });

export function workloadManifests(site: Installation, name: Workload, files: Files): Manifest[] {
  const part = partOf(name);
  const selector = selectorOf(name);
  const scrape = hasAnonymousMetrics(site, part) && {
    'prometheus.io/scrape': 'true',
    'prometheus.io/port': String(DEFAULT_PORTS[part]),
  };
  const metadata = {
    labels: selector.matchLabels,
    annotations: { 'colonnade/files': restartDigestOf(part, files), ...scrape },
  };
  const workload = {
    selector,
    minReadySeconds: 10,
    template: podTemplate(site, metadata, partPod(site, name)),
  };
  const headless = !isStateless(part) && { clusterIP: 'None', publishNotReadyAddresses: true };
  return [
    ...(hasOwnAccount(site, part) ? [manifest('v1', 'ServiceAccount', part, {})] : []),
    manifest('v1', 'Service', name, {
      spec: { ...headless, selector: selector.matchLabels, ports: servicePorts(site, part) },
    }),
    isStateless(part)
      ? manifest('apps/v1', 'Deployment', name, { spec: workload })
      : buildStatefulSet(site, part, workload),
    ...(isStateless(part) || part === 'crypto-kms' ? [buildAutoscaler(site, name)] : []),
    manifest('policy/v1', 'PodDisruptionBudget', name, {
      spec: { ...buildDisruptionBudget(site, part), selector },
    }),
    networkPolicy(site, name),
  ];
}

/**
 * Whether a part's metrics can be read without a token. Annotation-based scraping sends none, but pillar-api requires
 * one by default.
 */
function hasAnonymousMetrics({ description: { settings } }: Installation, part: Part): boolean {
  if (part !== 'pillar-api') return isService(part);
  return { ...settings.all, ...settings[part] }.METRICS_ANONYMOUS === 'true';
}

/** An extra audit-sink never becomes ready, so with `maxUnavailable` it would use up the budget and block drains. */
function buildDisruptionBudget(site: Installation, part: Part): object {
  return part === 'audit-sink' ? { minAvailable: hostsOf(site, part).length - 1 } : { maxUnavailable: 1 };
}

function buildClaimSpec(site: Installation, part: Part): object {
  const storageClassName = site.description.pods?.storage_class;
  return {
    accessModes: ['ReadWriteOnce'],
    resources: { requests: { storage: `${volumeGibOf(site, part)}Gi` } },
    ...(storageClassName && { storageClassName }),
  };
}

function buildStatefulSet(site: Installation, part: Part, workload: object): Manifest {
  return manifest('apps/v1', 'StatefulSet', part, {
    spec: {
      serviceName: part,
      replicas: hostsOf(site, part).length,
      podManagementPolicy: 'Parallel',
      ...workload,
      volumeClaimTemplates: [{ metadata: { name: 'state' }, spec: buildClaimSpec(site, part) }],
    },
  });
}

function buildAutoscaler(site: Installation, name: Workload): Manifest {
  const kind = isStateless(partOf(name)) ? 'Deployment' : 'StatefulSet';
  // Both targets are half a core. The pods that request less would otherwise multiply under a light load.
  const target =
    kind === 'Deployment' && site.isCluster
      ? { type: 'Utilization', averageUtilization: 100 }
      : { type: 'AverageValue', averageValue: '500m' };
  const cpu = { type: 'Resource', resource: { name: 'cpu', target } };
  const lag = {
    type: 'Pods',
    pods: {
      metric: { name: 'colonnade_merger_backlog_seconds' },
      target: { type: 'AverageValue', averageValue: '200m' },
    },
  };
  const scaleTargetRef = { apiVersion: 'apps/v1', kind, name };
  // Use the backlog metric only on request, because an autoscaler never scales down while one of its metrics is
  // missing.
  const metrics = name === 'pillar-merger' && site.description.scale_on_backlog ? [cpu, lag] : [cpu];
  const minReplicas = minimumOf(site, name);
  return manifest('autoscaling/v2', 'HorizontalPodAutoscaler', name, {
    spec: { scaleTargetRef, minReplicas, maxReplicas: Math.max(12, minReplicas), metrics },
  });
}
