import { type ApiClientOptions, type ApiClientResponse, createApiClient } from '@colonnade/api-client';
import type { ConsumerLag, Inspector, ServiceInstance, StreamStatus } from '@colonnade/bus';
import {
  ColonnadeError,
  describeHealthProblem,
  type HealthProblem,
  type HealthReport,
  OPTIONAL_SERVICES,
  RESTART_NATS_ADVICE,
  SERVICES,
  toColonnadeError,
} from '@colonnade/contracts';
import {
  BUS_CHECKS,
  buildMissingEvidenceFinding,
  computeBacklogAges,
  type EvidenceSource,
  findUnresponsiveServices,
  listHealthProblems,
  runHealthChecks,
} from '@colonnade/health';
import { fromPlain } from '@colonnade/value';
import { defineCommand } from '../command.ts';
import { EXIT } from '../errors.ts';
import type { Session } from '../session.ts';
import { parseOptionalSeconds } from '../terminal/option-values.ts';
import type { Output } from '../terminal/output.ts';
import { readNetworkOptions } from './network.ts';
import { getEnvVariable, resolveApiSettings } from './profiles.ts';
import { FIRST_PROBE_TIMEOUT_MS, probeServices, type ServiceProbeResult } from './service-probe.ts';

const TIMEOUT_S = 5n;
const MIB = 1024 * 1024;
export const statusCommand = defineCommand({
  path: 'status',
  summary: 'show which services are running, and how full the NATS streams are',
  details:
    'Shows the running services, how full each stream is, and how far behind each reader is. Exits with 8 if a service, a NATS server, the exchange or the store does not respond, if a stream has no active reader, or if NATS cannot store messages. A slow service is reported but is not a failure. The problems that "health" reports are listed too, without changing the exit code. tls-rotator is optional, and counts as missing only if it is listed in --expect or COLONNADE_EXPECT. The command connects as the NATS user "operator", so set COLONNADE_NATS_URL and COLONNADE_NATS_NKEY_FILE, or save both in the profile. npm start writes them to .colonnade/data/cli.env, and the nkey to .colonnade/data/secrets/nats-operator.nk.',
  options: {
    expect: {
      help: 'an optional service that must also respond',
      value: 'SERVICE',
      choices: [...OPTIONAL_SERVICES],
      repeat: true,
    },
    timeout: { value: 'SPAN', help: `how long to wait for a slow component (default: ${TIMEOUT_S}s)` },
  },
  examples: [
    ['status', 'everything'],
    ['status --expect tls-rotator', 'also require tls-rotator'],
    ['colonnade status --json | jq .missing', 'for scripts'],
  ],
  async run(session, { options }) {
    const expected = new Set([
      ...options.expect,
      ...(getEnvVariable(session.env, 'COLONNADE_EXPECT') ?? '').split(/[ ,]+/u),
    ]);
    const timeoutMs = Number(parseOptionalSeconds('timeout', options.timeout) ?? TIMEOUT_S) * 1000;
    await using inspector = await session.openInspector(timeoutMs);
    const requiredServices = [...SERVICES]
      .filter((name) => !OPTIONAL_SERVICES.has(name) || expected.has(name))
      .sort();
    const probe = probeServices(inspector, requiredServices, timeoutMs);
    const [{ services, consumers, missing, unread }, { streams, stalledStreams }, apiFailures, problems] =
      await Promise.all([
        probe,
        inspector.readStorage(),
        findApiFailures(session, timeoutMs),
        findHealthProblems(session, inspector, { requiredServices, probe }, timeoutMs),
      ]);
    const unreachable = [...new Set(streams.flatMap(({ behind }) => behind))].sort();
    const faults = [
      ...unreachable.map((name) => `the NATS server ${name} is unreachable`),
      ...stalledStreams.map((name) => `NATS stores nothing in ${name}. ${RESTART_NATS_ADVICE}`),
      ...apiFailures,
    ];
    if (session.json) {
      await session.out.json(fromPlain({ services, streams, consumers, missing, unread, faults, problems }));
    } else {
      await showServices(session.out, services);
      await showStreams(session.out, streams);
      await showConsumers(session.out, consumers, unread);
      for (const { name, rttMs } of services.filter((service) => service.rttMs > FIRST_PROBE_TIMEOUT_MS))
        session.out.note(`${name} is slow: it answered after ${(rttMs / 1000).toFixed(1)} s`);
      for (const name of missing) session.out.note(`${name} does not answer`);
      for (const name of unread) session.out.note(`${name} has no active reader`);
      for (const failure of faults) session.out.note(failure);
      for (const problem of problems)
        session.out.note(`${problem.urgency}: ${describeHealthProblem(problem)}`);
    }
    return missing.length + unread.length + faults.length === 0 ? EXIT.ok : EXIT.differs;
  },
});

/** Asks pillar-api for its problems, and prints its warnings. Without its report, this runs the checks that need only NATS. */
export async function findHealthProblems(
  { env, selection, out, json }: Session,
  inspector: Inspector,
  { requiredServices, probe }: { requiredServices: readonly string[]; probe: Promise<ServiceProbeResult> },
  timeoutMs: number,
): Promise<HealthProblem[]> {
  const warn = (warnings: readonly string[] = []) => {
    if (!json) for (const warning of warnings) out.note(`warning: ${warning}`);
  };
  try {
    const { url, fallbackUrls = [], token, caFile } = resolveApiSettings(env, selection);
    const options = { ...readNetworkOptions(env, caFile), timeoutMs };
    const { response } = await fetchWithFailover([url, ...fallbackUrls], '/health', token, options);
    const { problems, warnings } = (response.value ?? {}) as Partial<HealthReport>;
    warn(warnings);
    if (Array.isArray(problems)) return problems;
  } catch (error) {
    if (!(error instanceof ColonnadeError)) throw error;
  }
  const advice = 'Only some checks ran, so run "colonnade health" to see the rest.';
  const buildUnreportedFinding = (natsFailure?: string, ...missingEvidence: EvidenceSource[]) =>
    buildMissingEvidenceFinding(
      "pillar-api's report",
      natsFailure === undefined ? advice : `${advice} NATS failed too: ${natsFailure}`,
      ['store', 'exchange', 'hook-runner', 'tls-rotator', ...missingEvidence],
    );
  // The other probes decide whether a failure of NATS ends the command.
  const survey = await inspector.survey().catch(toColonnadeError);
  if (survey instanceof ColonnadeError)
    return listHealthProblems([buildUnreportedFinding(survey.message, 'nats', 'vitals', 'streams')]);
  const { streams, consumers, vitals, storageFailure } = survey;
  // The probe waits longer than the survey, so a slow service is not taken for a missing one.
  const { services } = await probe;
  const missing: EvidenceSource[] = storageFailure === undefined ? [] : ['streams'];
  const pinged = services.map(({ name }) => name);
  const silent = findUnresponsiveServices({ services, vitals }, requiredServices);
  const evidence = {
    ...survey,
    services,
    missing,
    pinged,
    silent,
    backlogs: computeBacklogAges(streams, consumers),
  };
  const findings = await runHealthChecks(BUS_CHECKS, evidence);
  warn(findings.flatMap(({ warning }) => warning ?? []));
  return listHealthProblems([...findings, buildUnreportedFinding(storageFailure, ...missing)]);
}

const FAILURE_BY_CHECK: Readonly<Record<string, string>> = {
  store: 'the store is down, or MongoDB has no majority',
  exchange: 'the exchange is down, so events are delayed',
};

const UNCHECKED_MESSAGE = 'the store and the exchange were not checked';

/**
 * Asks pillar-api about problems with the store and the exchange. If no API address is configured, it only prints a
 * note.
 */
async function findApiFailures({ env, selection, out }: Session, timeoutMs: number): Promise<string[]> {
  try {
    const { url: primaryUrl, fallbackUrls = [], token, caFile } = resolveApiSettings(env, selection);
    const options = { ...readNetworkOptions(env, caFile), timeoutMs };
    const { url, response } = await fetchWithFailover(
      [primaryUrl, ...fallbackUrls],
      '/readyz',
      token,
      options,
    );
    const { checks } = (response.value ?? {}) as { checks?: { name: string; reason?: string }[] };
    if (!Array.isArray(checks))
      return [
        `${UNCHECKED_MESSAGE}: ${new URL(url).origin} answered /readyz with ${response.status}, and does not look like pillar-api`,
      ];
    return checks.flatMap(({ name, reason }) =>
      reason !== undefined && name in FAILURE_BY_CHECK ? [`${FAILURE_BY_CHECK[name]}: ${reason}`] : [],
    );
  } catch (error) {
    if (!(error instanceof ColonnadeError)) throw error;
    const text = `${UNCHECKED_MESSAGE}: ${error.message}`;
    if (error.code !== 'misconfigured') return [text];
    out.note(text);
    return [];
  }
}

/**
 * Gives each address the full timeout, because an unresponsive host would use up a shared one.
 * @throws ColonnadeError from the last address
 */
async function fetchWithFailover(
  [url = '', ...fallbackUrls]: readonly string[],
  path: string,
  token: string,
  options: ApiClientOptions,
): Promise<{ url: string; response: ApiClientResponse }> {
  try {
    return { url, response: await createApiClient(url, token, options).send('GET', path) };
  } catch (error) {
    if (fallbackUrls.length === 0) throw error;
    return await fetchWithFailover(fallbackUrls, path, token, options);
  }
}

/** Piped output keeps the headers that scripts rely on. */
const pickTitle = (out: Output, terminalTitle: string, pipedTitle: string) =>
  out.isTerminal ? terminalTitle : pipedTitle;

async function showServices(out: Output, services: readonly ServiceInstance[]): Promise<void> {
  const table = out.table<ServiceInstance>([
    { title: 'SERVICE', format: (service) => service.name },
    { title: 'VERSION', format: (service) => service.version },
    { title: 'STARTED', format: (service) => service.started },
    { title: 'REQUESTS', format: (service) => String(service.requests), align: 'right' },
    { title: 'MEAN MS', format: (service) => computeMeanLatencyMs(service).toFixed(1), align: 'right' },
    { title: 'PING MS', format: (service) => service.rttMs.toFixed(1), align: 'right' },
    { title: 'ID', format: (service) => service.id },
  ]);
  await table.add(services);
  await out.line('');
}

async function showStreams(out: Output, streams: readonly StreamStatus[]): Promise<void> {
  const formatFillPercent = ({ bytes, maxBytes }: StreamStatus) =>
    maxBytes > 0 ? `${((100 * bytes) / maxBytes).toFixed(1)} %` : '-';
  const table = out.table<StreamStatus>([
    { title: 'STREAM', format: (stream) => stream.name },
    { title: 'MESSAGES', format: (stream) => String(stream.messages), align: 'right' },
    { title: 'MIB', format: (stream) => (stream.bytes / MIB).toFixed(1), align: 'right' },
    {
      title: pickTitle(out, 'LIMIT MIB', 'OF MIB'),
      format: (stream) => (stream.maxBytes > 0 ? (stream.maxBytes / MIB).toFixed(0) : '-'),
      align: 'right',
    },
    { title: 'FULL', format: formatFillPercent, align: 'right' },
    { title: 'LAST', format: (stream) => String(stream.lastSeq), align: 'right' },
    {
      title: 'COPIES',
      format: (stream) => `${stream.copies - stream.behind.length}/${stream.copies}`,
      align: 'right',
    },
  ]);
  await table.add(streams);
  await out.line('');
}

async function showConsumers(
  out: Output,
  consumers: readonly ConsumerLag[],
  unread: readonly string[],
): Promise<void> {
  const table = out.table<ConsumerLag>([
    { title: 'READER', format: (consumer) => `${consumer.stream}/${consumer.name}` },
    { title: 'BEHIND', format: (consumer) => String(consumer.pending), align: 'right' },
    {
      title: pickTitle(out, 'IN PROGRESS', 'UNDER WAY'),
      format: (consumer) => String(consumer.unacknowledged),
      align: 'right',
    },
    {
      title: pickTitle(out, 'REDELIVERED', 'AGAIN'),
      format: (consumer) => String(consumer.redelivered),
      align: 'right',
    },
    {
      title: 'READING',
      format: (consumer) => (unread.includes(`${consumer.stream}/${consumer.name}`) ? 'no' : 'yes'),
    },
  ]);
  await table.add(consumers);
}

function computeMeanLatencyMs({ endpoints, requests }: ServiceInstance): number {
  if (requests === 0) return 0;
  return endpoints.reduce((sum, endpoint) => sum + endpoint.averageMs * endpoint.requests, 0) / requests;
}
