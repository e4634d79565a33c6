// Runs one check for the watcher: fetches the problems from `health`, or finds out why it doesn't answer.
import { once } from 'node:events';
import { connect } from 'node:net';
import type { HealthProblem, HealthReport, SaltAnswer } from '@colonnade/contracts';
import { retry } from '@colonnade/service-kit/retry';
import { ensureCaCertificate } from '../certificates.ts';
import { HEALTH_TOKEN_FILE } from '../first-install.ts';
import { getInstancePort, type Installation, listInstances } from '../installation.ts';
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
  salt: SaltAnswer;
  problems: ObservedProblem[];
  /** Whether a problem may be missing only because this check could not see it. */
  isHidden(problem: Pick<ObservedProblem, 'key' | 'check' | 'about' | 'part'>): boolean;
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
    async (error: unknown) => {
      const problem = await explainMissingReport(site, error);
      const salt = await buildSaltAnswerWithoutReport(site, problem);
      return { salt, problems: [problem], isHidden: ({ check }) => check !== 'api' };
    },
  );
}

type Entries = Pick<HealthReport, 'problems' | 'findings'>;

function listProblems(report: Entries): ObservedProblem[] {
  const findings = [...(report.findings ?? [])];
  return report.problems.map(({ check = '', urgency, title, detail, run }): ObservedProblem => {
    const index = findings.findIndex((finding) => finding.check === check && finding.text === title);
    const { about = '', part } = (index < 0 ? undefined : findings.splice(index, 1)[0]) ?? {};
    // Only the title says which of an event's hooks failed.
    const key = run === undefined ? `${check} ${about}` : `${check} ${about} ${title}`;
    return { key, check, about, part, urgency, title, detail };
  });
}

export function toObservation(report: Entries & Pick<HealthReport, 'salt' | 'condensed'>): Observation {
  const allProblems = listProblems(report);
  const problems = report.condensed ? listProblems(report.condensed) : allProblems;
  // A problem that is listed under its cause is no news, but it isn't fixed either.
  const foldedKeys = new Set(allProblems.map(({ key }) => key));
  const unknownChecks = new Set(report.problems.flatMap(({ unknown = [] }) => unknown));
  // A process that is down says nothing about its disk or its work, and a check that throws reports nothing.
  const hides = (cause: ObservedProblem, { check, about, part }: Parameters<Observation['isHidden']>[0]) =>
    (cause.check === 'service' && check !== 'service' && part === cause.about) ||
    (cause.check === 'host' && check !== 'host' && ` ${about}`.endsWith(` ${cause.about}`)) ||
    (cause.check === 'unknown' && cause.about === `the evidence for ${check}`);
  return {
    salt: report.salt ?? { gets_pillars: 'unknown' },
    problems,
    isHidden: (problem) =>
      foldedKeys.has(problem.key) ||
      unknownChecks.has(problem.check) ||
      allProblems.some((cause) => hides(cause, problem)),
  };
}

/**
 * pillar-api does not start without NATS or its store, and leaves its Service in Kubernetes when it loses one. Those
 * outages get the keys that `health` gives them, so that each counts once however it is seen.
 */
async function explainMissingReport(site: Installation, error: unknown): Promise<ObservedProblem> {
  const { kubernetes } = site.config;
  const detail = `Other problems cannot be seen until this is fixed. ${describeRemedy(site)}`;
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

const describeRemedy = ({ config: { kubernetes } }: Installation): string =>
  kubernetes
    ? `Run "kubectl -n ${kubernetes} get pods" to see why.`
    : 'Run "colonnade doctor" to see why, and "colonnade deploy apply" to start what has stopped.';

/**
 * Masters don't need pillar-api, so only a refused connection to something that they do need proves an outage. Silence
 * may mean that the watcher is cut off.
 */
async function buildSaltAnswerWithoutReport(
  site: Installation,
  problem: ObservedProblem,
): Promise<SaltAnswer> {
  const action = problem.about === 'token' ? problem.detail : describeRemedy(site);
  const needs: [Part, string][] = [['nats', 'NATS is unreachable']];
  // Network policies keep the watcher's pod away from these.
  if (!site.config.kubernetes)
    needs.push(['redis', 'Redis is not running'], ['pillar-merger', 'pillar-merger is not running']);
  const states = await Promise.all(needs.map(([part]) => probePart(site, part)));
  const stopped = needs.find((_, index) => states[index]?.every((state) => state === 'closed'));
  if (stopped) return { gets_pillars: 'no', cause: stopped[1], action };
  const cause =
    problem.about === 'pillar-api' ? `${problem.title}, but masters don't need it` : problem.title;
  return { gets_pillars: 'unknown', cause, action };
}

const probePart = (site: Installation, part: Part) =>
  Promise.all(
    listInstances(site, [part]).map((instance) => probePort(instance.host, getInstancePort(site, instance))),
  );

async function isDown(site: Installation, part: Part): Promise<boolean> {
  const states = await probePart(site, part);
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
