import { readdirSync } from 'node:fs';
import { SEALED_ONLY_FILE } from '@colonnade/contracts';
import { shellQuote } from '@colonnade/contracts/shell-quote';
import { getBundlePath } from '@colonnade/service-kit/programs';
import { LAST_BACKUP_FILE, LAST_PROVEN_BACKUP_FILE } from '../../backup/manifest.ts';
import { RESTORE_MARK_KEY } from '../../backup/restore-mark.ts';
import { DOCTOR_KEY_FILE } from '../../config/sign-in.ts';
import {
  getImage,
  type Installation,
  isBootstrapTokenRetired,
  isStateless,
  listHostsRunningPart,
} from '../../installation.ts';
import {
  DEFAULT_PORTS,
  EVENTS_WORKLOAD,
  getConfigDir,
  isService,
  type KubernetesWorkloadName,
  type Part,
  SCRATCH_DIR,
  STATE_ROOT,
  toPart,
} from '../../parts.ts';
import { buildProbesAndStopHook } from './lifecycle.ts';
import { getResourceRequests } from './resources.ts';
import { getSecretName } from './root-key.ts';
import { buildStartScript, FILES_DIGEST_ENV } from './start.ts';
import { buildProvisionerWaitProgram, PROVISION_PORT, PROVISIONER_NAME } from './upgrade-order.ts';

export const NAME_LABEL = 'app.kubernetes.io/name';

/** Paths inside the command and backup pods. */
export const IN_POD_PROGRAM = getBundlePath('in-pod');
export const POD_CONFIG_FILE = '/site/colonnade.yaml';
export const BACKUP_HEARTBEAT_FILE = `${SCRATCH_DIR}/beat`;

export type Volume = { name: string; mountPath: string; [source: string]: unknown };

export const SCRATCH_VOLUME: Volume = { name: 'tmp', mountPath: SCRATCH_DIR, emptyDir: {} };
const BACKUP_POD_DEFAULTS = { restartPolicy: 'OnFailure', terminationGracePeriodSeconds: 1 };

const OPERATOR_SECRETS = [
  'provisioner.nk',
  'operator.nk',
  'backup.nk',
  'redis-admin',
  'sentinel',
  'mongodb-members',
  'mongodb-admin',
  'mongodb-pillar-api',
  'mongodb-pillar-merger',
];

/** The token that `unwrap` signs in with. Its audience keeps the kube-apiserver from accepting it. */
export const UNWRAP_TOKEN = {
  mount: { name: 'token', mountPath: '/var/run/secrets/colonnade', readOnly: true },
  volume: {
    name: 'token',
    projected: {
      sources: [
        { serviceAccountToken: { path: 'token', audience: 'colonnade-root-key', expirationSeconds: 600 } },
      ],
    },
  },
};

/** Whether a part has its own service account, which the root key's protector can then authorize. */
export const hasServiceAccount = ({ config }: Installation, part: Part): boolean =>
  part === 'crypto-kms' && config.root_key !== undefined;

const USER_ID = 10001;
export const POD_DEFAULTS = {
  automountServiceAccountToken: false,
  enableServiceLinks: false,
  securityContext: {
    runAsNonRoot: true,
    runAsUser: USER_ID,
    runAsGroup: USER_ID,
    fsGroup: USER_ID,
    fsGroupChangePolicy: 'OnRootMismatch',
    seccompProfile: { type: 'RuntimeDefault' },
  },
};
export const CONTAINER_SECURITY_CONTEXT = {
  allowPrivilegeEscalation: false,
  readOnlyRootFilesystem: true,
  capabilities: { drop: ['ALL'] },
};
const MEMORY_REQUEST = {
  name: 'MEMORY_REQUEST_MIB',
  valueFrom: { resourceFieldRef: { resource: 'requests.memory', divisor: '1Mi' } },
};
const FAST_DNS_OPTIONS = [
  { name: 'timeout', value: '1' },
  { name: 'attempts', value: '1' },
];

/** Selects the pods of a part or a job. */
export const buildSelector = (name: string) => ({ matchLabels: { [NAME_LABEL]: name } });

/** Spreads a workload's pods over the nodes, as far as possible. */
export const buildSpreadConstraints = (name: string): object[] => [
  {
    maxSkew: 1,
    topologyKey: 'kubernetes.io/hostname',
    whenUnsatisfiable: 'ScheduleAnyway',
    labelSelector: buildSelector(name),
  },
];

/** Builds a part's pod. Its Secret stores the files of pod N as `N.FILE`. */
export function buildPartPod(site: Installation, workload: KubernetesWorkloadName) {
  const part = toPart(workload);
  const dir = getConfigDir(part);
  const extras = hasServiceAccount(site, part) ? [UNWRAP_TOKEN] : [];
  const container = {
    name: part,
    image: getImage(site, part),
    command: ['/bin/sh', '-ec', buildStartScript(site, part)],
    env: [
      { name: 'POD_NAME', valueFrom: { fieldRef: { fieldPath: 'metadata.name' } } },
      ...(workload === EVENTS_WORKLOAD ? [{ name: 'API_ROLE', value: 'events' }] : []),
      ...(part === 'mongodb' ? [MEMORY_REQUEST] : []),
      FILES_DIGEST_ENV,
    ],
    ports: [{ name: isService(part) ? 'http' : part, containerPort: DEFAULT_PORTS[part] }],
    ...buildProbesAndStopHook(site, part),
    resources: { requests: getResourceRequests(site, part) },
    securityContext: CONTAINER_SECURITY_CONTEXT,
    // This shows in `kubectl describe` why an extra pod doesn't run.
    ...(part === 'audit-sink' && { terminationMessagePolicy: 'FallbackToLogsOnError' }),
    volumeMounts: [
      { name: 'secret', mountPath: '/secret', readOnly: true },
      { name: 'config', mountPath: dir },
      { name: 'state', mountPath: STATE_ROOT },
      { name: 'tmp', mountPath: '/tmp' },
      ...extras.map(({ mount }) => mount),
    ],
  };
  const inMemory = ['config', 'tmp', ...(isStateless(part) ? ['state'] : [])];
  return {
    ...POD_DEFAULTS,
    ...(hasServiceAccount(site, part) && { serviceAccountName: part }),
    terminationGracePeriodSeconds: 45,
    // This lets the pause container reap processes that hooks leave behind.
    shareProcessNamespace: part === 'hook-runner',
    // Sentinel resolves names in its only thread, and suspends failovers after being blocked for two seconds.
    ...((part === 'sentinel' || part === 'redis') && { dnsConfig: { options: FAST_DNS_OPTIONS } }),
    // A lone member never joins its replica set if name servers still have its previous address when it starts.
    ...(part === 'mongodb' &&
      !site.isCluster && { hostAliases: [{ ip: '127.0.0.1', hostnames: listHostsRunningPart(site, part) }] }),
    topologySpreadConstraints: buildSpreadConstraints(workload),
    containers: [container],
    volumes: [
      { name: 'secret', secret: { secretName: getSecretName(site, part), defaultMode: 0o440 } },
      ...inMemory.map((name) => ({ name, emptyDir: { medium: 'Memory' } })),
      ...extras.map(({ volume }) => volume),
    ],
  };
}

export const buildDoctorPod = (site: Installation) =>
  buildToolPod(
    site,
    [getBundlePath('colonnade'), 'doctor', '--file', POD_CONFIG_FILE],
    [buildSiteVolume(site)],
  );

const PROVISION_COMMAND = `node ${getBundlePath('colonnade')} deploy provision --file ${POD_CONFIG_FILE}`;

/** The Job's pod lets the provisioning pod go first, so that they don't both set up new servers. */
export function buildProvisionJobPod(site: Installation) {
  const pod = buildToolPod(site, [], [buildSiteVolume(site)]);
  const wait = shellQuote(buildProvisionerWaitProgram(`http://${PROVISIONER_NAME}:${PROVISION_PORT}`));
  const command = ['/bin/sh', '-ec', `ulimit -c 0; node -e ${wait}; exec ${PROVISION_COMMAND}`];
  return { ...pod, containers: pod.containers.map((container) => ({ ...container, command })) };
}

/** The pod that provisions the servers, and then tells the services' pods when they may upgrade. */
export function buildProvisionPod(site: Installation) {
  const pod = buildToolPod(site, [IN_POD_PROGRAM, 'provision'], [buildSiteVolume(site)], [FILES_DIGEST_ENV]);
  const readinessProbe = { tcpSocket: { port: PROVISION_PORT }, periodSeconds: 2 };
  return {
    ...pod,
    restartPolicy: 'Always',
    containers: pod.containers.map((container) => ({ ...container, readinessProbe })),
  };
}

/** The backup pod that connects to the servers. */
export function buildServerBackupPod(site: Installation) {
  return {
    ...buildToolPod(site, [IN_POD_PROGRAM, 'guard'], [buildSiteVolume(site), SCRATCH_VOLUME]),
    ...BACKUP_POD_DEFAULTS,
  };
}

/** The backup pod that mounts the volume of a stopped part. */
export function buildVolumeBackupPod(site: Installation, claimName: string) {
  const state = { name: 'state', mountPath: STATE_ROOT, persistentVolumeClaim: { claimName } };
  return {
    ...buildToolPod(site, [IN_POD_PROGRAM, 'guard'], [state, SCRATCH_VOLUME]),
    ...BACKUP_POD_DEFAULTS,
  };
}

/** The secrets that command pods get, which never include the root key or a CA's key. */
export function listCommandPodSecretFiles(site: Installation): string[] {
  const { config, secrets } = site;
  // Skip any certificates that belong to another installation whose backup was restored here.
  const isInUse = (name: string) => name.endsWith('ca.crt') || name.endsWith(`.${config.kubernetes}.svc.crt`);
  return [
    ...OPERATOR_SECRETS,
    isBootstrapTokenRetired(site) ? DOCTOR_KEY_FILE : 'admin-token',
    ...(config.exchange ? ['exchange-key'] : []),
    ...[SEALED_ONLY_FILE].filter(secrets.has),
    ...readdirSync(secrets.path('')).filter(isInUse),
  ];
}

function buildSiteVolume(site: Installation): Volume {
  const items = [
    ...[
      ...listCommandPodSecretFiles(site),
      LAST_BACKUP_FILE,
      LAST_PROVEN_BACKUP_FILE,
      RESTORE_MARK_KEY,
      'digest',
    ].map((key) => ({
      key,
      path: `secrets/${key}`,
    })),
    { key: 'colonnade.yaml', path: 'colonnade.yaml' },
  ];
  // The Secret is optional, because the backup timestamps may be missing, and so may a secret that has not been applied
  // yet.
  const secret = { secretName: 'operator', defaultMode: 0o440, optional: true, items };
  return { name: 'site', mountPath: '/site', secret };
}

export function buildToolPod(
  site: Installation,
  args: readonly string[],
  volumes: readonly Volume[],
  env: readonly object[] = [],
) {
  const container = {
    name: 'colonnade',
    image: site.config.image,
    command: ['/bin/sh', '-ec', 'ulimit -c 0; exec node "$@"', 'sh', ...args],
    env,
    resources: { requests: getResourceRequests(site, 'tool') },
    securityContext: CONTAINER_SECURITY_CONTEXT,
    volumeMounts: volumes.map(({ name, mountPath }) => ({ name, mountPath })),
  };
  const sources = volumes.map(({ mountPath: _, ...source }) => source);
  return { ...POD_DEFAULTS, restartPolicy: 'Never', containers: [container], volumes: sources };
}
