// Runs `doctor` inside a Kubernetes cluster. The Job is a copy of the CronJob, so it has the operator's overlays too.
import { randomBytes } from 'node:crypto';
import { ColonnadeError } from '@colonnade/contracts';
import { kubectl, withoutAbortSignal } from './backup/pods.ts';
import type { DoctorFinding } from './doctor-finding.ts';
import type { Installation } from './installation.ts';
import { retryWithProgress } from './retry.ts';
import { buildOperatorSecretData } from './runtimes/kubernetes/secrets.ts';
import { PROVISIONER_NAME } from './runtimes/kubernetes/upgrade-order.ts';

type TimedSite = Installation & { timeoutMs: number };
type Metadata = { labels?: object };
type Container = { name: string; command: string[] };
type JobTemplate = {
  metadata?: Metadata;
  spec: { template: { metadata?: Metadata; spec: { containers: Container[] } } };
};
type Reason = { reason?: string; message?: string };
type PodStatus = {
  conditions?: (Reason & { status: string })[];
  containerStatuses?: { name: string; state: { waiting?: Reason } }[];
};

const JOB_LABEL = 'colonnade/doctor';
const CONTAINER_NAME = 'colonnade';
const KUBECTL_TIMEOUT_MS = 60_000;
/** Covers the wait for the pod, which `retryWithProgress` limits to three minutes, and the CLI's own start. */
const START_LIMIT_S = 240;
/** A check can make several requests in a row, each of which may time out. */
const TIMEOUTS_PER_RUN = 6;
const KEEP_FINISHED_S = 300;

const withTimeLimit = (site: Installation, limitMs: number): Installation => ({
  ...site,
  signal: AbortSignal.any([site.signal, AbortSignal.timeout(limitMs)]),
});

const getResource = async (site: Installation, ...args: string[]) =>
  JSON.parse(await kubectl(withTimeLimit(site, KUBECTL_TIMEOUT_MS), ['get', ...args, '--output=json']));

/**
 * @returns the pod's findings, and the other lines of its log
 * @throws ColonnadeError `unavailable`
 */
export async function runDoctorJob(site: TimedSite): Promise<{ findings: DoctorFinding[]; notes: string[] }> {
  const { jobTemplate } = (await getResource(site, 'cronjob/doctor')).spec;
  const name = `doctor-${randomBytes(4).toString('hex')}`;
  const job = buildJob(jobTemplate, name, Math.ceil(site.timeoutMs / 1000));
  const limitedSite = withTimeLimit(site, 1000 * job.spec.activeDeadlineSeconds);
  site.print(`running in the namespace ${site.config.kubernetes}, as the Job ${name}`);
  try {
    await kubectl(limitedSite, ['create', '--filename=-'], JSON.stringify(job));
    const pod = await retryWithProgress(limitedSite, `the Job ${name}`, () =>
      findStartedPod(limitedSite, name),
    );
    return parseLog(await kubectl(limitedSite, ['logs', pod, `--container=${CONTAINER_NAME}`, '--follow']));
  } finally {
    const args = ['delete', `job/${name}`, '--ignore-not-found', '--wait=false'];
    // If this fails, or the CLI is killed, the Job's deadline and TTL remove it.
    await kubectl(withTimeLimit(withoutAbortSignal(site), KUBECTL_TIMEOUT_MS), args).catch(() => {});
  }
}

function buildJob({ metadata, spec }: JobTemplate, name: string, timeoutS: number) {
  const withLabel = (original: Metadata = {}) => ({
    ...original,
    labels: { ...original.labels, [JOB_LABEL]: name },
  });
  // With two streams, a node could put a note in the middle of the long line of JSON.
  const wrap = (command: string[]) => [
    '/bin/sh',
    '-c',
    'exec "$@" 2>&1',
    'sh',
    ...command,
    '--json',
    `--timeout=${timeoutS}s`,
  ];
  const containers = spec.template.spec.containers.map((container) =>
    container.name === CONTAINER_NAME ? { ...container, command: wrap(container.command) } : container,
  );
  return {
    apiVersion: 'batch/v1',
    kind: 'Job',
    metadata: { ...withLabel(metadata), name },
    spec: {
      ...spec,
      activeDeadlineSeconds: START_LIMIT_S + TIMEOUTS_PER_RUN * timeoutS,
      ttlSecondsAfterFinished: KEEP_FINISHED_S,
      template: { metadata: withLabel(spec.template.metadata), spec: { ...spec.template.spec, containers } },
    },
  };
}

/** @throws Error with the cluster's reason, unless the pod's container has started */
async function findStartedPod(site: Installation, job: string): Promise<string> {
  const [pod] = (await getResource(site, 'pods', `--selector=${JOB_LABEL}=${job}`)).items;
  if (pod === undefined) {
    // Only an event says that a quota or a policy refused the pod.
    const { items } = await getResource(site, 'events', `--field-selector=involvedObject.name=${job}`);
    throw new Error(items.at(-1)?.message ?? 'it has no pod yet');
  }
  const { conditions = [], containerStatuses = [] }: PodStatus = pod.status;
  const state = containerStatuses.find(({ name }) => name === CONTAINER_NAME)?.state;
  if (state !== undefined && state.waiting === undefined) return pod.metadata.name;
  const cause = state?.waiting ?? conditions.find(({ status }) => status === 'False');
  throw new Error(cause?.message ?? cause?.reason ?? 'its pod has not started');
}

function parseLog(log: string): { findings: DoctorFinding[]; notes: string[] } {
  const lines = log.split('\n');
  const json = lines.find((line) => line.startsWith('{"findings":'));
  if (json === undefined)
    throw new ColonnadeError(
      'unavailable',
      `its pod gave no report: ${lines.slice(-4).join(' ') || 'its log is empty'}`,
    );
  return { findings: JSON.parse(json).findings, notes: lines.filter((line) => line !== json) };
}

/** With the wrong kubectl context, the findings would describe another installation in a namespace of the same name. */
export async function warnIfClusterDiffers(site: Installation): Promise<void> {
  try {
    const { template } = (await getResource(site, `deployment/${PROVISIONER_NAME}`)).spec;
    if (template.metadata.annotations['colonnade/files'] === buildOperatorSecretData(site).digest) return;
    site.print(
      "warning: the cluster's configuration differs from this folder's. Check your kubectl context, or apply your changes.",
    );
  } catch {
    // `doctor` needs neither the right to read Deployments nor a complete "secrets" folder.
  }
}
