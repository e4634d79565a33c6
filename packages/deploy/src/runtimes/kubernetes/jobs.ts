// The CronJobs `backup` and `notify`, with their rights and their storage.

import { existsSync, rmSync } from 'node:fs';
import path from 'node:path';
import { STATE_FOLDER_SERVICES } from '../../backup/manifest.ts';
import { parseSchedule } from '../../backup/schedule.ts';
import { getBackupConfig } from '../../backup/schema.ts';
import { type Installation, listHostsRunningPart } from '../../installation.ts';
import { JOB_NAMES, type JobName } from '../../jobs/job.ts';
import { NOTIFY_CONFIG_MAP } from '../../notify/config-map.ts';
import { listNatsPodNames } from '../../notify/pod-restarts.ts';
import { listJobs } from './job-folders.ts';
import {
  BACKUPS_CLAIM,
  buildBackupJobPod,
  buildNotifyJobPod,
  formatJobRemoval,
  getJobAccount,
  getJobObjectName,
} from './job-pods.ts';
import { buildManifest, type KubernetesManifest } from './manifest.ts';
import { buildPodTemplate, type PodSpec } from './pod-settings.ts';
import { buildSelector } from './pods.ts';
import { NO_PRUNE_ANNOTATIONS } from './root-key.ts';
import { buildClaimSpec } from './workloads.ts';

/** A pod that never starts would otherwise block every later run. */
const DEADLINES_S = { backup: 6 * 3600, notify: 180 };
/** A node drain would otherwise cost that day's backup. */
const REPLACE_EVICTED_POD = {
  rules: [{ action: 'Ignore', onPodConditions: [{ type: 'DisruptionTarget', status: 'True' }] }],
};
/** With most storage classes, the claim is pending until the first backup. */
const CLAIM_ANNOTATIONS = { ...NO_PRUNE_ANNOTATIONS, 'argocd.argoproj.io/ignore-healthcheck': 'true' };
/** A Role takes no patterns, so it also names this many runners that `kubectl scale` may add. */
const EXTRA_RUNNERS = 12;

/** One group for each job. */
export const buildJobManifestGroups = (site: Installation): [string, KubernetesManifest[]][] =>
  listJobs(site).map((job) => [
    getJobObjectName(job),
    job === 'backup' ? buildBackupManifests(site) : buildNotifyManifests(site),
  ]);

/**
 * Deletes the manifests that an earlier run wrote for a job that colonnade.yaml no longer has, and says how to delete its
 * objects.
 * @param dirs the folders of the kustomizations
 */
export function removeDroppedJobs(site: Installation, dirs: readonly string[]): void {
  for (const job of JOB_NAMES.filter((name) => !listJobs(site).includes(name))) {
    const files = dirs.map((dir) => path.join(dir, `${getJobObjectName(job)}.yaml`)).filter(existsSync);
    for (const file of files) rmSync(file);
    if (files.length > 0)
      site.print(
        `warning: colonnade.yaml no longer has "${job}", but applying these files leaves its CronJob, which will then fail. Delete it: ${formatJobRemoval(site, job)}`,
      );
  }
}

function buildBackupManifests(site: Installation): KubernetesManifest[] {
  const schedule = { schedule: parseSchedule(getBackupConfig(site.config).at).cron, timeZone: 'Etc/UTC' };
  return [
    buildManifest('v1', 'PersistentVolumeClaim', BACKUPS_CLAIM, {
      metadata: { name: BACKUPS_CLAIM, annotations: CLAIM_ANNOTATIONS },
      spec: buildClaimSpec(site, 'backups'),
    }),
    ...buildRbac(site, 'backup', listBackupRules(site)),
    ...buildCronJob(site, 'backup', schedule, buildBackupJobPod(site)),
  ];
}

/** The manifest of the ConfigMap has no data, so applying it again keeps what the watcher has stored. */
function buildNotifyManifests(site: Installation): KubernetesManifest[] {
  const rule = {
    apiGroups: [''],
    resources: ['configmaps'],
    resourceNames: [NOTIFY_CONFIG_MAP],
    verbs: ['get', 'patch'],
  };
  const podRule = {
    apiGroups: [''],
    resources: ['pods'],
    resourceNames: listNatsPodNames(site),
    verbs: ['get'],
  };
  // Without a starting deadline, the controller counts every minute that it has missed, and complains.
  const schedule = { schedule: '* * * * *', startingDeadlineSeconds: 60, successfulJobsHistoryLimit: 1 };
  return [
    buildManifest('v1', 'ConfigMap', NOTIFY_CONFIG_MAP, {}),
    ...buildRbac(site, 'notify', [rule, podRule]),
    ...buildCronJob(site, 'notify', schedule, buildNotifyJobPod(site)),
  ];
}

/** A backup copies the state folders with `kubectl exec`, and looks for the leader among the runners. */
function listBackupRules(site: Installation): object[] {
  const resourceNames = STATE_FOLDER_SERVICES.flatMap((part) => {
    const length = listHostsRunningPart(site, part).length + (part === 'hook-runner' ? EXTRA_RUNNERS : 0);
    return Array.from({ length }, (_, index) => `${part}-${index}`);
  });
  return [
    { apiGroups: [''], resources: ['pods'], resourceNames, verbs: ['get'] },
    { apiGroups: [''], resources: ['pods/exec'], resourceNames, verbs: ['get', 'create'] },
    { apiGroups: ['apps'], resources: ['statefulsets'], resourceNames: ['hook-runner'], verbs: ['get'] },
  ];
}

function buildRbac(site: Installation, job: JobName, rules: readonly object[]): KubernetesManifest[] {
  const apiGroup = 'rbac.authorization.k8s.io';
  const name = getJobObjectName(job);
  const account = getJobAccount(site, job);
  return [
    ...(account === name ? [buildManifest('v1', 'ServiceAccount', name, {})] : []),
    buildManifest(`${apiGroup}/v1`, 'Role', name, { rules }),
    buildManifest(`${apiGroup}/v1`, 'RoleBinding', name, {
      roleRef: { apiGroup, kind: 'Role', name },
      subjects: [{ kind: 'ServiceAccount', name: account }],
    }),
  ];
}

/** The servers admit a backup's pod as `operator`. Nothing may connect to a job. */
function buildCronJob(
  site: Installation,
  job: JobName,
  schedule: object,
  pod: PodSpec,
): KubernetesManifest[] {
  const labels = {
    ...buildSelector(job === 'backup' ? 'operator' : job).matchLabels,
    'app.kubernetes.io/component': getJobObjectName(job),
  };
  const template = buildPodTemplate(site, { labels }, pod);
  return [
    buildManifest('networking.k8s.io/v1', 'NetworkPolicy', getJobObjectName(job), {
      spec: { podSelector: { matchLabels: labels }, policyTypes: ['Ingress'] },
    }),
    buildManifest('batch/v1', 'CronJob', job, {
      spec: {
        ...schedule,
        concurrencyPolicy: 'Forbid',
        jobTemplate: {
          spec: {
            backoffLimit: 0,
            activeDeadlineSeconds: DEADLINES_S[job],
            ...(job === 'backup' && { podFailurePolicy: REPLACE_EVICTED_POD }),
            template,
          },
        },
      },
    }),
  ];
}
