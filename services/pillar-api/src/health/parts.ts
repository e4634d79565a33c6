import type { BusSnapshot } from '@colonnade/bus';
import { AUDIT_STREAM, type HealthPart, type PartName } from '@colonnade/contracts';
import type { HealthFinding } from '@colonnade/health';
import type { HealthExamination } from './examine.ts';

type PartEvidence = Pick<HealthPart, 'state' | 'note' | 'count'>;

const unknownState = (note: string): PartEvidence => ({ state: 'unknown', note });
const NO_NATS = unknownState('NATS is unreachable, so there is no report.');
const NO_STREAMS = unknownState("NATS's streams cannot be read.");
const NO_STORE = unknownState('The store is unreachable.');
const sum = (counts: readonly number[]) => counts.reduce((total, count) => total + count, 0);

/** Gives each part a state, from its problems and from the evidence that it works. */
export function computePartStates(examination: HealthExamination): HealthPart[] {
  const { survey, fleet } = examination;
  const redis = observeRedis(survey);
  const evidence: Record<PartName, PartEvidence> = {
    'pillar-api': survey ? observeService('pillar-api', examination) : { state: 'working' },
    'pillar-merger': observeService('pillar-merger', examination),
    'crypto-kms': observeService('crypto-kms', examination),
    'hook-runner': observeService('hook-runner', examination),
    'audit-sink': observeService('audit-sink', examination),
    'tls-rotator': observeService('tls-rotator', examination),
    nats: observeNats(survey),
    redis,
    store: fleet ? { state: 'working', count: fleet.tick } : { state: 'down' },
    exchange: observeExchange(examination),
    masters: observeMasters(examination, redis),
    'audit-log': observeBackend('file', survey),
    'audit-webhook': observeBackend('webhook', survey),
  };
  const problems = Map.groupBy(examination.findings, ({ part }) => part);
  return (Object.keys(evidence) as PartName[]).map((name) =>
    evaluatePart(name, evidence[name], problems.get(name)),
  );
}

function evaluatePart(
  name: PartName,
  evidence: PartEvidence,
  findings: readonly HealthFinding[] = [],
): HealthPart {
  const problems = findings.flatMap(({ problem }) => problem ?? []);
  const part = { name, ...evidence, problems: problems.map(({ title }) => title) };
  if (evidence.state === 'down' || problems.length === 0) return part;
  return { ...part, state: problems.some(({ urgency }) => urgency === 'now') ? 'failing' : 'warning' };
}

function observeService(service: PartName, { survey, findings, optional }: HealthExamination): PartEvidence {
  if (survey === undefined) return NO_NATS;
  const processes = survey.services.filter(({ name }) => name === service);
  if (processes.length === 0) {
    if (service !== 'tls-rotator' || optional?.includes(service)) return { state: 'down' };
    return optional === undefined ? NO_STORE : { state: 'absent' };
  }
  const reports = survey.vitals.filter(
    (report) => report.service === service && report.hook_runner?.role !== 'standby',
  );
  if (reports.length < processes.length) return unknownState('It answers pings, but sent no report.');
  const count = getActivityCount(service, survey);
  const unready = new Set(reports.flatMap((report) => report.unready ?? []).map(({ check }) => check));
  if (unready.size > 0)
    return { state: 'warning', note: `It is not ready. Failing checks: ${[...unready].join(', ')}.`, count };
  const isUnchecked = findings.some(({ missingEvidence = [] }) =>
    missingEvidence.some((source) => source === service),
  );
  return isUnchecked
    ? unknownState('It answers pings, but its work cannot be checked.')
    : { state: 'working', count };
}

function getActivityCount(
  service: PartName,
  { services, vitals, consumers }: BusSnapshot,
): number | undefined {
  if (service === 'tls-rotator') return undefined;
  if (service === 'crypto-kms')
    return sum(services.filter(({ name }) => name === service).map((instance) => instance.requests));
  if (service === 'hook-runner' || service === 'audit-sink') {
    const readers = consumers.filter(({ name }) => name === (service === 'audit-sink' ? 'file' : service));
    return readers.length === 0 ? undefined : sum(readers.map(({ handledSeq }) => handledSeq));
  }
  return sumIfKnown(vitals.filter((report) => report.service === service).map(({ requests }) => requests));
}

/** Not every service counts its requests. */
function sumIfKnown(counts: readonly (number | undefined)[]): number | undefined {
  return counts.every((count) => count !== undefined) ? sum(counts) : undefined;
}

function observeNats(survey: BusSnapshot | undefined): PartEvidence {
  if (survey === undefined) return { state: 'down' };
  if (survey.storageFailure !== undefined) return NO_STREAMS;
  return { state: 'working', count: sum(survey.streams.map(({ lastSeq }) => lastSeq)) };
}

/** Only the mergers talk to Redis, so their reports are the only evidence. */
function observeRedis(survey: BusSnapshot | undefined): PartEvidence {
  const mergers = survey?.vitals.filter(({ service }) => service === 'pillar-merger') ?? [];
  if (mergers.length === 0) return unknownState('Only pillar-merger can see Redis, and it sent no report.');
  const isWorking = mergers.some(
    ({ bridge_fault, unready = [] }) =>
      bridge_fault === undefined && !unready.some(({ check }) => check === 'bridge'),
  );
  return isWorking ? { state: 'working' } : unknownState('The bridge of pillar-merger is not ready.');
}

function observeExchange({ config, fleet, findings }: HealthExamination): PartEvidence {
  if (config.exchangeUrl === undefined) return { state: 'absent' };
  if (findings.some(({ missingEvidence }) => missingEvidence?.includes('exchange'))) return { state: 'down' };
  return fleet ? { state: 'working' } : NO_STORE;
}

function observeMasters({ fleet }: HealthExamination, redis: PartEvidence): PartEvidence {
  if (fleet === undefined) return NO_STORE;
  if (fleet.masters.length === 0) return { state: 'absent' };
  if (!fleet.counts.last_served_at) return unknownState('No master has received a pillar yet.');
  return redis.state === 'working'
    ? { state: 'working' }
    : unknownState('Their requests may not reach pillar-merger.');
}

function observeBackend(backend: 'file' | 'webhook', survey: BusSnapshot | undefined): PartEvidence {
  if (survey === undefined) return NO_NATS;
  if (survey.storageFailure !== undefined) return NO_STREAMS;
  const reader = survey.consumers.find(({ stream, name }) => stream === AUDIT_STREAM && name === backend);
  if (reader === undefined) return { state: 'absent' };
  const sinks = survey.vitals.filter(({ service }) => service === 'audit-sink');
  if (sinks.length === 0) return unknownState('Only audit-sink can see it, and it sent no report.');
  // The webhook's position proves nothing, because it also advances past the records that were skipped.
  const count = backend === 'file' ? reader.handledSeq : sum(sinks.map((sink) => sink.webhook_records ?? 0));
  const failures = sinks
    .flatMap(({ flows = [] }) => flows)
    .find(({ name, about }) => name === 'audit_backend' && about === backend)?.failures;
  if (failures) return { state: 'warning', note: `Last error: ${failures.error}`, count };
  return count > 0
    ? { state: 'working', count }
    : unknownState('It has accepted no record since audit-sink started.');
}
