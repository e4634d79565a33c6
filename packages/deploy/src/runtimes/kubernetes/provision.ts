import { PAUSED } from '../../backup/manifest.ts';
import { type Installation, workloadsOf } from '../../installation.ts';
import { type Manifest, manifest } from './manifest.ts';
import { type PodSpec, podTemplate } from './pod-settings.ts';
import { commandPod, provisionJobPod, provisionPod, selectorOf } from './pods.ts';
import { operatorFiles } from './secrets.ts';
import { PROVISION, PROVISION_PORT } from './upgrade-order.ts';
import { workloadOf } from './workloads.ts';

/** The account of the `backup` pod, which can only scale the services that a backup pauses. */
export function backupAccount(site: Installation): Manifest[] {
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

const buildJobTemplate = (site: Installation, pod: PodSpec) =>
  podTemplate(site, { labels: selectorOf('operator').matchLabels }, pod);

/** Unlike a Job, a Deployment accepts a new image, never expires, and runs again for an earlier configuration. */
export function provisionManifests(site: Installation): Manifest[] {
  const labels = { ...selectorOf('operator').matchLabels, 'app.kubernetes.io/component': PROVISION };
  const annotations = { 'colonnade/files': operatorFiles(site).digest };
  const [selector, ports] = [{ matchLabels: labels }, [{ port: PROVISION_PORT }]];
  return [
    manifest('apps/v1', 'Deployment', PROVISION, {
      spec: { selector, template: podTemplate(site, { labels, annotations }, provisionPod(site)) },
    }),
    manifest('v1', 'Service', PROVISION, { spec: { selector: labels, ports } }),
    manifest('networking.k8s.io/v1', 'NetworkPolicy', PROVISION, {
      spec: {
        podSelector: selector,
        policyTypes: ['Ingress'],
        ingress: [{ from: [{ podSelector: {} }], ports }],
      },
    }),
    manifest('batch/v1', 'CronJob', 'doctor', {
      spec: {
        schedule: '@daily',
        jobTemplate: {
          spec: { backoffLimit: 0, template: buildJobTemplate(site, commandPod(site, ['doctor'])) },
        },
      },
    }),
  ];
}

/** Scripts wait for this Job. Jobs are immutable, so each version of the configuration gets its own. */
export const provisionJob = (site: Installation): Manifest =>
  manifest('batch/v1', 'Job', `provision-${operatorFiles(site).digest}`, {
    spec: { ttlSecondsAfterFinished: 86_400, template: buildJobTemplate(site, provisionJobPod(site)) },
  });
