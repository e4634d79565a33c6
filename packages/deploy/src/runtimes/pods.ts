import { readdirSync } from 'node:fs';
import { bundleOf } from '@colonnade/service-kit/programs';
import { LAST_BACKUP, LAST_PROVEN } from '../backup/manifest.ts';
import { type Installation, imageOf, isStateless, stateDir } from '../installation.ts';
import { configDir, DEFAULT_PORTS, isNats, isService, type Part, STATE_ROOT } from '../parts.ts';

export const NAME_LABEL = 'app.kubernetes.io/name';

/** Paths in the pods of commands and backups. */
export const IN_POD = bundleOf('in-pod');
export const SITE_FILE = '/site/colonnade.yaml';
export const ACCOUNT_DIR = '/var/run/secrets/kubernetes.io/serviceaccount';
export const SCRATCH_DIR = '/tmp';
export const BEAT_FILE = `${SCRATCH_DIR}/beat`;

type Volume = { name: string; mountPath: string; [source: string]: unknown };

const SCRATCH: Volume = { name: 'tmp', mountPath: SCRATCH_DIR, emptyDir: {} };
const OF_BACKUP = { restartPolicy: 'OnFailure', terminationGracePeriodSeconds: 1 };

const OPERATOR_SECRETS = [
  'provisioner.nk',
  'operator.nk',
  'backup.nk',
  'admin-token',
  'redis-admin',
  'sentinel',
  'mongodb-members',
  'mongodb-admin',
  'mongodb-pillar-api',
  'mongodb-pillar-merger',
];

/** The token with which `unwrap` signs in. Its audience keeps it from working at the kube-apiserver. */
const UNWRAP_TOKEN = {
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

/** Whether a part has a service account of its name, which a protector of the root key can admit. */
export const hasOwnAccount = ({ description }: Installation, part: Part): boolean =>
  part === 'crypto-kms' && description.root_key !== undefined;

const USER = 10001;
const POD = {
  automountServiceAccountToken: false,
  enableServiceLinks: false,
  securityContext: {
    runAsNonRoot: true,
    runAsUser: USER,
    runAsGroup: USER,
    fsGroup: USER,
    fsGroupChangePolicy: 'OnRootMismatch',
    seccompProfile: { type: 'RuntimeDefault' },
  },
};
const securityContext = {
  allowPrivilegeEscalation: false,
  readOnlyRootFilesystem: true,
  capabilities: { drop: ['ALL'] },
};
const QUICK_LOOKUPS = [
  { name: 'timeout', value: '1' },
  { name: 'attempts', value: '1' },
];
const MEMORY: Partial<Record<Part, string>> = {
  mongodb: '1Gi',
  nats: '512Mi',
  'pillar-merger': '512Mi',
  sentinel: '32Mi',
};

/** Selects the pods of a part or a job. */
export const selectorOf = (name: string) => ({ matchLabels: { [NAME_LABEL]: name } });

/** The pod of a part. Its Secret has the files of pod N as `N.FILE`. */
export function partPod(site: Installation, part: Part) {
  const dir = configDir(part);
  // A mounted Secret is readable by a group, and the services refuse such files.
  // A core dump would hold decrypted secrets, and a pod has no field for that limit.
  const script = `umask 077; ulimit -c 0
pod=${isStateless(part) ? '0' : `\${POD_NAME##*-}`}
for file in /secret/$pod.*; do cat "$file" >"${dir}/\${file#/secret/$pod.}"; done
mkdir -p ${stateDir(site, part)}
exec sh -e ${dir}/start`;
  const tokens = hasOwnAccount(site, part) ? [UNWRAP_TOKEN] : [];
  const container = {
    name: part,
    image: imageOf(site, part),
    command: ['/bin/sh', '-ec', script],
    env: [{ name: 'POD_NAME', valueFrom: { fieldRef: { fieldPath: 'metadata.name' } } }],
    ports: [{ name: isService(part) ? 'http' : part, containerPort: DEFAULT_PORTS[part] }],
    ...probesOf(part),
    // Proxies learn late that a pod is going.
    ...(part === 'pillar-api' && { lifecycle: { preStop: { exec: { command: ['sleep', '5'] } } } }),
    resources: { requests: { cpu: isStateless(part) ? '500m' : '100m', memory: MEMORY[part] ?? '256Mi' } },
    securityContext,
    volumeMounts: [
      { name: 'secret', mountPath: '/secret', readOnly: true },
      { name: 'config', mountPath: dir },
      { name: 'state', mountPath: STATE_ROOT },
      { name: 'tmp', mountPath: '/tmp' },
      ...tokens.map(({ mount }) => mount),
    ],
  };
  const spread = { maxSkew: 1, topologyKey: 'kubernetes.io/hostname', whenUnsatisfiable: 'ScheduleAnyway' };
  const inMemory = ['config', 'tmp', ...(isStateless(part) ? ['state'] : [])];
  return {
    ...POD,
    ...(hasOwnAccount(site, part) && { serviceAccountName: part }),
    terminationGracePeriodSeconds: 45,
    // The pause container then reaps what hooks leave behind.
    shareProcessNamespace: part === 'hook-runner',
    // Sentinel looks names up in its only thread, and fails nothing over after a pause of two seconds.
    ...((part === 'sentinel' || part === 'redis') && { dnsConfig: { options: QUICK_LOOKUPS } }),
    topologySpreadConstraints: [{ ...spread, labelSelector: selectorOf(part) }],
    containers: [container],
    volumes: [
      { name: 'secret', secret: { secretName: part, defaultMode: 0o440 } },
      ...inMemory.map((name) => ({ name, emptyDir: { medium: 'Memory' } })),
      ...tokens.map(({ volume }) => volume),
    ],
  };
}

function probesOf(part: Part) {
  const port = DEFAULT_PORTS[part];
  const get = (path: string, at: number = port) => ({ httpGet: { path, port: at }, timeoutSeconds: 5 });
  const alive = isService(part) ? get('/healthz') : { tcpSocket: { port } };
  const serverReady = isNats(part) ? get('/healthz', DEFAULT_PORTS[`${part}Monitor`]) : alive;
  return {
    startupProbe: { ...alive, periodSeconds: 5, failureThreshold: 120 },
    livenessProbe: { ...alive, failureThreshold: 6 },
    readinessProbe: isService(part) ? get('/readyz') : serverReady,
  };
}

/** A pod that runs `colonnade` with the description and its secrets. */
export function commandPod(site: Installation, words: readonly string[]) {
  return toolPod(site, [bundleOf('colonnade'), ...words, '--file', SITE_FILE], [siteVolume(site)]);
}

/** The pod of a backup that reaches the servers. @param scales what it starts if the command dies, each as `KIND/NAME=REPLICAS` */
export function serversPod(site: Installation, scales: readonly string[]) {
  const env = [{ name: 'NODE_EXTRA_CA_CERTS', value: `${ACCOUNT_DIR}/ca.crt` }];
  const pod = toolPod(site, [IN_POD, 'guard', ...scales], [siteVolume(site), SCRATCH], env);
  return { ...pod, ...OF_BACKUP, serviceAccountName: 'backup', automountServiceAccountToken: true };
}

/** The pod of a backup that has the volume of a stopped part. */
export function volumePod(site: Installation, claimName: string) {
  const state = { name: 'state', mountPath: STATE_ROOT, persistentVolumeClaim: { claimName } };
  return { ...toolPod(site, [IN_POD, 'guard'], [state, SCRATCH]), ...OF_BACKUP };
}

/** The names of the secrets that pods of commands get: neither the root key nor the key of a CA. */
export function operatorSecrets({ description, secrets }: Installation): string[] {
  // The folder may also have the certificates of an installation whose backup was restored here.
  const isInUse = (name: string) =>
    name.endsWith('ca.crt') || name.endsWith(`.${description.kubernetes}.svc.crt`);
  return [
    ...OPERATOR_SECRETS,
    ...(description.exchange ? ['exchange-key'] : []),
    ...readdirSync(secrets.path('')).filter(isInUse),
  ];
}

function siteVolume(site: Installation): Volume {
  const items = [
    ...[...operatorSecrets(site), LAST_BACKUP, LAST_PROVEN].map((key) => ({ key, path: `secrets/${key}` })),
    { key: 'colonnade.yaml', path: 'colonnade.yaml' },
  ];
  // The times of backups may be missing, and so may a secret that was not applied yet.
  const secret = { secretName: 'operator', defaultMode: 0o440, optional: true, items };
  return { name: 'site', mountPath: '/site', secret };
}

function toolPod(
  site: Installation,
  args: readonly string[],
  volumes: readonly Volume[],
  env: readonly object[] = [],
) {
  const container = {
    name: 'colonnade',
    image: site.description.image,
    command: ['/bin/sh', '-ec', 'ulimit -c 0; exec node "$@"', 'sh', ...args],
    env,
    resources: { requests: { cpu: '100m', memory: '256Mi' } },
    securityContext,
    volumeMounts: volumes.map(({ name, mountPath }) => ({ name, mountPath })),
  };
  const sources = volumes.map(({ mountPath: _, ...source }) => source);
  return { ...POD, restartPolicy: 'Never', containers: [container], volumes: sources };
}
