// The pods of the CronJobs `backup` and `notify`.
import { shellQuote } from '@colonnade/contracts/shell-quote';
import { getBundlePath } from '@colonnade/service-kit/programs';
import { readOperatorFiles } from '../../config/operator-files.ts';
import { FOLDER_COPY_MOUNT, FOLDER_COPY_SECRET } from '../../folder-copy/names.ts';
import { getImage, type Installation } from '../../installation.ts';
import type { JobName } from '../../jobs/job.ts';
import { getConfigDir, SCRATCH_DIR } from '../../parts.ts';
import { listRootKeysInUse } from '../../root-key/keys.ts';
import { BACKUPS_DIR, buildJobFolder, getJobFileKey } from './job-folders.ts';
import {
  buildToolPod,
  hasServiceAccount,
  listCommandPodSecretFiles,
  SCRATCH_VOLUME,
  UNWRAP_TOKEN,
  type Volume,
} from './pods.ts';
import { getResourceRequests } from './resources.ts';
import { getSecretName } from './root-key.ts';

export const BACKUPS_CLAIM = 'backups';

const JOB_DIR = '/site';
const TOOLS_DIR = '/tools';
const FILE_MODE = 0o440;
const SCRIPT_MODE = 0o550;

/**
 * A protector knows only crypto-kms's account, so the backup job uses it too. That gives crypto-kms no rights, because
 * the API server does not accept the only token that its pods get.
 */
export const getJobAccount = (site: Installation, job: JobName): string =>
  job === 'backup' && hasServiceAccount(site, 'crypto-kms') ? 'crypto-kms' : getJobObjectName(job);

/** The name of a job's Role and network policy. */
export const getJobObjectName = (job: JobName): string => `${job}-job`;

/** Applying manifests never deletes an object. */
export const formatJobRemoval = ({ config }: Installation, job: JobName): string =>
  `kubectl -n ${config.kubernetes} delete --ignore-not-found cronjob/${job} ${['rolebinding', 'role', 'serviceaccount', 'networkpolicy', ...(job === 'notify' ? ['configmap'] : [])].map((kind) => `${kind}/${getJobObjectName(job)}`).join(' ')}`;

export function buildNotifyJobPod(site: Installation) {
  return buildJobPod(site, 'notify', 'deploy notify', [buildFolderVolume(site, 'notify')]);
}

export function buildBackupJobPod(site: Installation) {
  const isProtected = site.config.root_key !== undefined;
  // A plain key is not copied, so that deleting crypto-kms's Secret still removes it from the cluster.
  const plainKeys = listRootKeysInUse(site).map((name) => ({
    key: `0.kms-${name}`,
    path: `secrets/${name}`,
  }));
  const folder = buildFolderVolume(
    site,
    'backup',
    listCommandPodSecretFiles(site),
    isProtected ? [] : [{ secret: { name: getSecretName(site, 'crypto-kms'), items: plainKeys } }],
  );
  const folderCopy = { secretName: FOLDER_COPY_SECRET, optional: true, defaultMode: FILE_MODE };
  const pod = buildJobPod(site, 'backup', `backup run ${BACKUPS_DIR}`, [
    folder,
    { name: 'folder-copy', mountPath: FOLDER_COPY_MOUNT, secret: folderCopy },
    { name: 'backups', mountPath: BACKUPS_DIR, persistentVolumeClaim: { claimName: BACKUPS_CLAIM } },
    { name: 'tools', mountPath: TOOLS_DIR, emptyDir: {} },
    ...(isProtected ? buildUnwrapVolumes(site) : []),
  ]);
  // The drill needs the nats-server that wrote the streams.
  const initContainers = pod.containers.map(({ securityContext }) => ({
    name: 'nats-server',
    image: getImage(site, 'nats'),
    command: ['/bin/sh', '-ec', `cp "$(command -v nats-server)" ${TOOLS_DIR}`],
    resources: { requests: getResourceRequests(site, 'tool') },
    securityContext,
    volumeMounts: [{ name: 'tools', mountPath: TOOLS_DIR }],
  }));
  return { ...pod, initContainers };
}

function buildJobPod(site: Installation, job: JobName, args: string, volumes: readonly Volume[]) {
  const env = [
    { name: 'COLONNADE_IN_CLUSTER', value: '1' },
    { name: 'HOME', value: SCRATCH_DIR },
  ];
  const pod = buildToolPod(site, [], [...volumes, SCRATCH_VOLUME], env);
  const notice = `The Secret "operator" has no files for this job. If colonnade.yaml has "${job}", apply out/secrets.yaml. Otherwise delete the job: ${formatJobRemoval(site, job)}`;
  const script = `ulimit -c 0; cli=$PWD/${getBundlePath('colonnade')}; cd ${JOB_DIR}
[ -e colonnade.yaml ] || { echo ${shellQuote(notice)} >&2; exit 1; }
${job === 'backup' ? `PATH=${TOOLS_DIR}:$PATH ` : ''}exec node "$cli" ${args}`;
  const resources = { requests: getResourceRequests(site, job === 'backup' ? 'drill' : 'tool') };
  return {
    ...pod,
    serviceAccountName: getJobAccount(site, job),
    automountServiceAccountToken: true,
    // This lets the pause container reap what the operator's command leaves behind.
    shareProcessNamespace: true,
    containers: pod.containers.map((container) => ({
      ...container,
      command: ['/bin/sh', '-ec', script],
      resources,
      terminationMessagePolicy: 'FallbackToLogsOnError',
    })),
  };
}

/** @param sharedSecrets the files of `secrets` that the Secret `operator` has for other pods too */
function buildFolderVolume(
  site: Installation,
  job: JobName,
  sharedSecrets: readonly string[] = [],
  otherSources: readonly object[] = [],
): Volume {
  const items = [
    ...Object.entries(buildJobFolder(site, job)).map(([path, data]) => ({
      key: getJobFileKey(job, path),
      path,
      ...(String(data).startsWith('#!') && { mode: SCRIPT_MODE }),
    })),
    ...sharedSecrets.map((key) => ({ key, path: `secrets/${key}` })),
  ];
  const sources = [{ secret: { name: 'operator', optional: true, items } }, ...otherSources];
  return { name: 'site', mountPath: JOB_DIR, projected: { defaultMode: FILE_MODE, sources } };
}

/** `unwrap` finds its token and the operator's files where crypto-kms has them. */
function buildUnwrapVolumes(site: Installation): Volume[] {
  const files = ['nats-ca', ...Object.keys(readOperatorFiles(site, 'crypto-kms'))];
  const items = files.map((path) => ({ key: `0.${path}`, path }));
  const secret = { secretName: getSecretName(site, 'crypto-kms'), defaultMode: FILE_MODE, items };
  return [
    { name: 'crypto-kms', mountPath: getConfigDir('crypto-kms'), secret },
    { ...UNWRAP_TOKEN.volume, mountPath: UNWRAP_TOKEN.mount.mountPath },
  ];
}
