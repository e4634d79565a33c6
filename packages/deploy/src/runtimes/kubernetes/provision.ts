import type { Installation } from '../../installation.ts';
import { buildManifest, type KubernetesManifest } from './manifest.ts';
import { buildPodTemplate, type PodSpec } from './pod-settings.ts';
import { buildDoctorPod, buildProvisionJobPod, buildProvisionPod, buildSelector } from './pods.ts';
import { buildOperatorSecretData } from './secrets.ts';
import { PROVISION_PORT, PROVISIONER_NAME } from './upgrade-order.ts';

const buildJobTemplate = (site: Installation, pod: PodSpec) =>
  buildPodTemplate(site, { labels: buildSelector('operator').matchLabels }, pod);

/** Unlike a Job, a Deployment accepts a new image, never expires, and runs again for an earlier configuration. */
export function buildProvisionManifests(site: Installation): KubernetesManifest[] {
  const labels = {
    ...buildSelector('operator').matchLabels,
    'app.kubernetes.io/component': PROVISIONER_NAME,
  };
  const annotations = { 'colonnade/files': buildOperatorSecretData(site).digest };
  const selector = { matchLabels: labels };
  const ports = [{ port: PROVISION_PORT }];
  return [
    buildManifest('apps/v1', 'Deployment', PROVISIONER_NAME, {
      spec: { selector, template: buildPodTemplate(site, { labels, annotations }, buildProvisionPod(site)) },
    }),
    buildManifest('v1', 'Service', PROVISIONER_NAME, { spec: { selector: labels, ports } }),
    buildManifest('networking.k8s.io/v1', 'NetworkPolicy', PROVISIONER_NAME, {
      spec: {
        podSelector: selector,
        policyTypes: ['Ingress'],
        ingress: [{ from: [{ podSelector: {} }], ports }],
      },
    }),
    buildManifest('batch/v1', 'CronJob', 'doctor', {
      spec: {
        schedule: '@daily',
        jobTemplate: {
          spec: { backoffLimit: 0, template: buildJobTemplate(site, buildDoctorPod(site)) },
        },
      },
    }),
  ];
}

/** Scripts wait for this Job. Jobs are immutable, so each version of the configuration gets its own. */
export const buildProvisionJob = (site: Installation): KubernetesManifest =>
  buildManifest('batch/v1', 'Job', `provision-${buildOperatorSecretData(site).digest}`, {
    spec: { ttlSecondsAfterFinished: 86_400, template: buildJobTemplate(site, buildProvisionJobPod(site)) },
  });
