import { type Installation, imageOf, isStateless, stateDir } from '../installation.ts';
import { configDir, isNats, isService, type Part, PORTS, STATE_ROOT } from '../parts.ts';

export const NAME_LABEL = 'app.kubernetes.io/name';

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
  const script = `umask 077
pod=${isStateless(part) ? '0' : `\${POD_NAME##*-}`}
for file in /secret/$pod.*; do cat "$file" >"${dir}/\${file#/secret/$pod.}"; done
mkdir -p ${stateDir(site, part)}
exec sh -e ${dir}/start`;
  const container = {
    name: part,
    image: imageOf(site, part),
    command: ['/bin/sh', '-ec', script],
    env: [{ name: 'POD_NAME', valueFrom: { fieldRef: { fieldPath: 'metadata.name' } } }],
    ports: [{ name: isService(part) ? 'http' : part, containerPort: PORTS[part] }],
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
    ],
  };
  const spread = { maxSkew: 1, topologyKey: 'kubernetes.io/hostname', whenUnsatisfiable: 'ScheduleAnyway' };
  const inMemory = ['config', 'tmp', ...(isStateless(part) ? ['state'] : [])];
  return {
    ...POD,
    terminationGracePeriodSeconds: 45,
    // The pause container then reaps what hooks leave behind.
    shareProcessNamespace: part === 'hook-runner',
    topologySpreadConstraints: [{ ...spread, labelSelector: selectorOf(part) }],
    containers: [container],
    volumes: [
      { name: 'secret', secret: { secretName: part, defaultMode: 0o440 } },
      ...inMemory.map((name) => ({ name, emptyDir: { medium: 'Memory' } })),
    ],
  };
}

function probesOf(part: Part) {
  const port = PORTS[part];
  const get = (path: string, at: number = port) => ({ httpGet: { path, port: at }, timeoutSeconds: 5 });
  const alive = isService(part) ? get('/healthz') : { tcpSocket: { port } };
  const serverReady = isNats(part) ? get('/healthz', PORTS[`${part}Monitor`]) : alive;
  return {
    startupProbe: { ...alive, periodSeconds: 5, failureThreshold: 120 },
    livenessProbe: { ...alive, failureThreshold: 6 },
    readinessProbe: isService(part) ? get('/readyz') : serverReady,
  };
}

/** A pod that runs `colonnade` with the description and the Secret `operator`. */
export function commandPod(site: Installation, words: readonly string[]) {
  const container = {
    name: 'colonnade',
    image: site.description.image,
    command: ['node', 'packages/cli/src/main.ts', ...words, '--file', '/site/colonnade.yaml'],
    resources: { requests: { cpu: '100m', memory: '256Mi' } },
    securityContext,
    volumeMounts: [{ name: 'site', mountPath: '/site', readOnly: true }],
  };
  return { ...POD, restartPolicy: 'Never', containers: [container] };
}
