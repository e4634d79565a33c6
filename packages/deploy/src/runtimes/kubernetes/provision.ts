import { PAUSED } from '../../backup/manifest.ts';
import { type Installation, workloadsOf } from '../../installation.ts';
import { digest } from '../../text.ts';
import { type Manifest, manifest } from './manifest.ts';
import { commandPod, selectorOf } from './pods.ts';
import { operatorFiles } from './secrets.ts';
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

export function jobs(site: Installation): Manifest[] {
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
