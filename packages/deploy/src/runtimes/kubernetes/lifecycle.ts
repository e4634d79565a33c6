// When a pod counts as ready, when it restarts, and how it stops. The scripts are in config/pod-scripts.
import { CHECKS_TO_RESTART } from '@colonnade/bus/restart-rule';
import type { Installation } from '../../installation.ts';
import { DEFAULT_PORTS, getConfigDir, isNats, isService, type Part } from '../../parts.ts';
import { computeDigest, type FileMap } from '../../text.ts';

/**
 * Name servers usually keep a pod's previous address this long. Some clients can't reach the new pod until then, so the
 * next one must not stop.
 */
const DNS_TTL_S = 30;

export const buildHttpProbe = (path: string, port: number) => ({
  httpGet: { path, port },
  timeoutSeconds: 5,
});
const buildExecAction = (part: Part, script: string) => ({
  exec: { command: ['/bin/sh', '-e', `${getConfigDir(part)}/${script}`] },
});

/** The probes and hooks of a part's container. */
export function buildProbesAndStopHook(site: Installation, part: Part): object {
  const { alive, ready } = buildProbes(site, part);
  const preStop = buildPreStopHook(site, part);
  return {
    startupProbe: { ...alive, periodSeconds: 5, failureThreshold: 120 },
    livenessProbe: isNats(part)
      ? buildNatsLivenessProbe(part)
      : // A script costs far more than a request, so it runs less often.
        { ...alive, failureThreshold: 6, ...('exec' in alive && { periodSeconds: 30 }) },
    readinessProbe: {
      ...ready,
      ...(site.isCluster && !isService(part) && { initialDelaySeconds: DNS_TTL_S }),
    },
    ...(preStop && { lifecycle: { preStop } }),
  };
}

/** A pod may start before its Secret has been updated, and then lacks the script. */
function buildNatsLivenessProbe(part: Part): object {
  const command = ['/bin/sh', '-ec', '[ ! -e "$0" ] || exec sh -e "$0"', `${getConfigDir(part)}/alive`];
  return { exec: { command }, periodSeconds: 10, timeoutSeconds: 20, failureThreshold: CHECKS_TO_RESTART };
}

/** Changes whenever a part's pods must restart. Redis loads its users while it runs. */
export function computeRestartDigest(part: Part, files: FileMap): string {
  const isLoadedLive = (name: string) => part === 'redis' && name.endsWith('.users.acl');
  const startupFiles = Object.entries(files).filter(([name]) => !isLoadedLive(name));
  return computeDigest(Object.fromEntries(startupFiles));
}

/** Only MongoDB gets a bare TCP probe, because the other servers would log each one as a TLS error. */
function buildProbes({ isCluster }: Installation, part: Part): { alive: object; ready: object } {
  const port = DEFAULT_PORTS[part];
  // With one NATS server, no other pod is better off, and this one can still answer `health`.
  if (part === 'pillar-api' && !isCluster)
    return { alive: buildHttpProbe('/healthz', port), ready: buildHttpProbe('/healthz', port) };
  if (isService(part))
    return { alive: buildHttpProbe('/healthz', port), ready: buildHttpProbe('/readyz', port) };
  if (isNats(part)) {
    const monitor = DEFAULT_PORTS[`${part}Monitor`];
    return { alive: buildHttpProbe('/', monitor), ready: buildHttpProbe('/healthz', monitor) };
  }
  const probe = (script: string) => ({ ...buildExecAction(part, script), timeoutSeconds: 10 });
  return { alive: part === 'mongodb' ? { tcpSocket: { port } } : probe('alive'), ready: probe('ready') };
}

function buildPreStopHook({ isCluster }: Installation, part: Part): object | undefined {
  // Give proxies time to notice that the pod is terminating.
  if (part === 'pillar-api') return { exec: { command: ['sleep', '5'] } };
  return isCluster && (isNats(part) || part === 'redis' || part === 'sentinel')
    ? buildExecAction(part, 'stop')
    : undefined;
}
