// The pods through which a backup reaches the servers and volumes in Kubernetes.
import { type RunningProgram, startProgram } from '@colonnade/service-kit/subprocess';
import type { Installation } from '../installation.ts';
import { readOutput } from '../program.ts';
import { retryWithProgress } from '../retry.ts';
import { buildPodTemplate, type PodSpec } from '../runtimes/kubernetes/pod-settings.ts';
import { BACKUP_HEARTBEAT_FILE, buildSelector, buildVolumeBackupPod } from '../runtimes/kubernetes/pods.ts';
import { getErrorMessage } from '../text.ts';
import { PAUSE_HEARTBEAT_TIMEOUT_S } from './manifest.ts';
import { BackupRunningError } from './source.ts';

export const BACKUP_POD_LABEL = 'colonnade/backup';
const HEARTBEAT_INTERVAL_MS = 20_000;

export type BackupPod = AsyncDisposable & {
  /** Starts a shell script in the pod. */
  start(script: string): RunningProgram;
};

const startKubectl = ({ config, signal }: Installation, args: readonly string[], label = 'kubectl') =>
  startProgram(
    'kubectl',
    ['--namespace', String(config.kubernetes), ...args],
    { signal },
    (reason) => `${label}: ${reason}`,
  );

/** Runs kubectl in the namespace of the installation, and returns its output. @throws ColonnadeError `unavailable` */
export const kubectl = (site: Installation, args: readonly string[], input?: string): Promise<string> =>
  readOutput(startKubectl(site, args), input);

/** Starts a shell script in a running pod. */
export const startInPod = (site: Installation, name: string, script: string): RunningProgram =>
  startKubectl(site, ['exec', '--stdin', name, '--', 'sh', '-ec', `ulimit -c 0; ${script}`], `pod ${name}`);

/** Detaches the installation from its abort signal, so that cleanup continues after Ctrl-C. */
export const withoutAbortSignal = (site: Installation): Installation => ({
  ...site,
  signal: new AbortController().signal,
});

/**
 * Creates a pod and waits until it is running.
 * @throws ColonnadeError `unavailable`, including when another backup owns that pod
 */
export async function startPod(site: Installation, name: string, spec: PodSpec): Promise<BackupPod> {
  // Remove pods left behind by a run that crashed.
  const finishedSelector = '--field-selector=status.phase!=Pending,status.phase!=Running';
  await kubectl(site, ['delete', 'pods', `--selector=${BACKUP_POD_LABEL}`, finishedSelector]);
  const metadata = { name, labels: { ...buildSelector('operator').matchLabels, [BACKUP_POD_LABEL]: 'true' } };
  const manifest = JSON.stringify({
    apiVersion: 'v1',
    kind: 'Pod',
    ...buildPodTemplate(site, metadata, spec),
  });
  await kubectl(site, ['create', '--filename=-'], manifest).catch((error) => {
    if (!getErrorMessage(error).includes('AlreadyExists')) throw error;
    throw new BackupRunningError(
      'unavailable',
      `another backup or restore is running: it has the pod ${name}`,
    );
  });
  const start = (script: string) => startInPod(site, name, script);
  const sendHeartbeat = () => readOutput(start(`touch ${BACKUP_HEARTBEAT_FILE}`));
  let isRemoved = false;
  const warn = (error: unknown) => {
    if (!isRemoved)
      site.print(
        `${getErrorMessage(error)}. The pod gives up after ${PAUSE_HEARTBEAT_TIMEOUT_S} s without contact`,
      );
  };
  const heartbeatTimer = setInterval(() => sendHeartbeat().catch(warn), HEARTBEAT_INTERVAL_MS);
  const remove = async () => {
    isRemoved = true;
    clearInterval(heartbeatTimer);
    await kubectl(withoutAbortSignal(site), ['delete', 'pod', name, '--ignore-not-found', '--timeout=60s']);
  };
  await retryWithProgress(site, `the pod ${name} (see "kubectl describe pod ${name}")`, sendHeartbeat).catch(
    async (error) => {
      await remove();
      throw error;
    },
  );
  return { start, [Symbol.asyncDispose]: remove };
}

/** Starts a pod that mounts the volume of a stopped part. @throws ColonnadeError `unavailable` */
export const startVolumePod = (site: Installation, claimName: string): Promise<BackupPod> =>
  startPod(site, `backup-${claimName}`, buildVolumeBackupPod(site, claimName));
