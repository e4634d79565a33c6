// Runs one check for the watcher: fetches the problems from `health`, or finds out why it doesn't answer.
import { once } from 'node:events';
import { connect } from 'node:net';
import type { HealthProblem, HealthReport } from '@colonnade/contracts';
import { retry } from '@colonnade/service-kit/retry';
import { ensureCaCertificate } from '../certificates.ts';
import { HEALTH_TOKEN_FILE } from '../first-install.ts';
import { type Installation, listHostsRunningPart } from '../installation.ts';
import type { Part } from '../parts.ts';
import { callApi, findDirectApiUrl } from '../servers/http.ts';
import { type FileMap, getErrorMessage } from '../text.ts';

const CONNECT_TIMEOUT_MS = 3000;
/** Network policies may take this long to admit a new pod, and every check in Kubernetes runs in one. */
const NEW_POD_TIMEOUT_MS = 10_000;

export type ObservedProblem = Pick<HealthProblem, 'urgency' | 'title' | 'detail'> & {
  /** Stays the same while the numbers and names in the text change. */
  key: string;
  check: string;
  about: string;
  part?: string | undefined;
};

export type Observation = {
  problems: ObservedProblem[];
  /** Whether a problem may be missing only because this check could not see it. */
  isHidden(problem: Pick<ObservedProblem, 'check' | 'about' | 'part'>): boolean;
};

/** The files in the `secrets` of the watcher's job. The token can read the health report, and nothing else. */
export function buildNotifySecrets({ secrets }: Installation): FileMap {
  return {
    'ca.crt': ensureCaCertificate(secrets),
    [HEALTH_TOKEN_FILE]: secrets.get(HEALTH_TOKEN_FILE),
  };
}

/** @throws ColonnadeError `misconfigured` without the token */
export async function observeProblems(site: Installation): Promise<Observation> {
  const apiToken = site.secrets.get(HEALTH_TOKEN_FILE);
  const url = `${await findDirectApiUrl(site)}/health`;
  const timeoutMs = site.config.kubernetes ? NEW_POD_TIMEOUT_MS : 0;
  const fetchReport = () => callApi<HealthReport>({ ...site, apiToken }, url);
  return await retry({ timeoutMs, pause: 1000, signal: site.signal }, fetchReport).then(
    toObservation,
    async (error: unknown) => ({
      problems: [await explainMissingReport(site, error)],
      isHidden: ({ check }) => check !== 'api',
    }),
  );
}

export function toObservation(report: Pick<HealthReport, 'problems' | 'findings'>): Observation {
  const findings = [...(report.findings ?? [])];
  const problems = report.problems.map(({ check = '', urgency, title, detail, run }): ObservedProblem => {
    const index = findings.findIndex((finding) => finding.check === check && finding.text === title);
    const { about = '', part } = (index < 0 ? undefined : findings.splice(index, 1)[0]) ?? {};
    // Only the title says which of an event's hooks failed.
    const key = run === undefined ? `${check} ${about}` : `${check} ${about} ${title}`;
    return { key, check, about, part, urgency, title, detail };
  });
  const unknownChecks = new Set(report.problems.flatMap(({ unknown = [] }) => unknown));
  // A process that is down says nothing about its disk or its work, and a check that throws reports nothing.
  const hides = (cause: ObservedProblem, { check, about, part }: Parameters<Observation['isHidden']>[0]) =>
    (cause.check === 'service' && check !== 'service' && part === cause.about) ||
    (cause.check === 'host' && check !== 'host' && ` ${about}`.endsWith(` ${cause.about}`)) ||
    (cause.check === 'unknown' && cause.about === `the evidence for ${check}`);
  return {
    problems,
    isHidden: (problem) =>
      unknownChecks.has(problem.check) || problems.some((cause) => hides(cause, problem)),
  };
}

/**
 * pillar-api does not start without NATS or its store, and leaves its Service in Kubernetes when it loses one. Those
 * outages get the keys that `health` gives them, so that each counts once however it is seen.
 */
async function explainMissingReport(site: Installation, error: unknown): Promise<ObservedProblem> {
  const { kubernetes } = site.config;
  const remedy = kubernetes
    ? `Run "kubectl -n ${kubernetes} get pods" to see why.`
    : 'Run "colonnade doctor" to see why, and "colonnade deploy apply" to start what has stopped.';
  const detail = `Other problems cannot be seen until this is fixed. ${remedy}`;
  const outage = (check: string, about: string, title: string, text = detail): ObservedProblem => ({
    key: `${check} ${about}`,
    check,
    about,
    urgency: 'now',
    title,
    detail: text,
  });
  const [isNatsDown, isStoreDown] = await Promise.all([isDown(site, 'nats'), isDown(site, 'mongodb')]);
  if (isNatsDown) return outage('service', 'NATS', 'NATS is unreachable');
  if (isStoreDown) return outage('service', 'The store', 'The store is unreachable');
  if ((error as { code?: unknown }).code === 'unauthorized') {
    const apply = kubernetes
      ? 'Apply the output of "colonnade deploy files"'
      : 'Run "colonnade deploy apply"';
    return outage('api', 'token', "pillar-api refuses the watcher's token", `${apply} to update both.`);
  }
  return outage(
    'api',
    'pillar-api',
    'pillar-api does not answer',
    `${detail} Cause: ${getErrorMessage(error)}`,
  );
}

async function isDown(site: Installation, part: Part): Promise<boolean> {
  const hosts = listHostsRunningPart(site, part);
  const states = await Promise.all(hosts.map((host) => probePort(host, site.ports[part])));
  return states.length > 0 && !states.includes('open');
}

/** `closed` means that the host is up, and that nothing listens there. */
export async function probePort(host: string, port: number): Promise<'open' | 'closed' | 'silent'> {
  const socket = connect({ host, port });
  try {
    await once(socket, 'connect', { signal: AbortSignal.timeout(CONNECT_TIMEOUT_MS) });
    return 'open';
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ECONNREFUSED' ? 'closed' : 'silent';
  } finally {
    socket.on('error', () => {}).destroy();
  }
}
