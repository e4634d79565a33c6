import type { ConsumerLag, StreamStatus } from '@colonnade/bus';
import {
  AUDIT_STREAM,
  FLOWS,
  type FlowDefinition,
  type FlowProblemKind,
  type FlowState,
  formatQuantity,
  formatShortList,
  type PartName,
  type Vitals,
} from '@colonnade/contracts';
import type { HealthCheck, ProblemDefinition } from '../check.ts';
import type { BusEvidence, ReaderBacklogAge } from '../evidence.ts';
import { demoteToWarning, type HealthFinding } from '../findings.ts';
import { getInstallationPartForReader } from './streams.ts';

const FAILING_PROBLEM = {
  name: 'failing',
  kind: 'service',
  needs: ['vitals'],
  limits: { failures: 3, spanMs: 20_000 },
  when: "something has failed at least {failures} times over {spanMs} or more: a master's merges, HTTP requests with a 5xx response, writes to the store, a reader, an audit backend, a background job, or reloading a file such as a policy or a certificate. The problem shows the last error. It ends 20 to 50 seconds after the last failure, or when retried work succeeds. Requests that are rightly refused don't count",
  alert: 'WorkKeepsFailing',
  summary: 'Work keeps failing: @.',
  remedy:
    "Fix the error that `colonnade health` shows. The service's log has the earlier ones, and [Troubleshooting](../operate/troubleshooting.md) explains the common codes.",
} as const satisfies ProblemDefinition;

const WAITING_PROBLEM = {
  name: 'waiting',
  kind: 'stream',
  needs: ['vitals', 'exchange'],
  limits: { ageMs: 300_000 },
  when: "a queue's oldest item has waited more than {ageMs}. Changes may wait an hour for a generation, and events may wait three days in a subscriber's inbox. A hook that runs for a minute past its warning timeout raises the alert too, but is listed under `warnings`",
  alert: 'QueueIsStuck',
  summary: 'Items have waited too long: @.',
  remedy:
    '`colonnade health` names the queue. Check whether the service, hook or subscriber that works on it has stopped or hangs. If it is only slow, see [which service to scale](../operate/scaling.md#which-service-to-scale).',
} as const satisfies ProblemDefinition;

const DROPPING_PROBLEM = {
  name: 'dropping',
  kind: 'stream',
  needs: ['vitals'],
  when: 'something was lost in the past hour, such as a plain NATS publish, a refresh or an audit record. Only audit records are urgent. Each process counts until an hour passes without a loss, or until it restarts',
  alert: 'ItemsWereDropped',
  summary: 'Items were dropped: @.',
  remedy:
    "`colonnade health` says what was lost, and the service's log says why. Fix the cause, and then publish lost events again or refresh the affected minions. For lost audit records, [check NATS](../operate/troubleshooting.md#nats).",
} as const satisfies ProblemDefinition;

export const flowsCheck: HealthCheck<BusEvidence> = {
  name: 'failing',
  defines: [FAILING_PROBLEM, WAITING_PROBLEM, DROPPING_PROBLEM],
  run: ({ vitals, backlogs }) => checkFlows(vitals, backlogs),
};

/** A flow's state, and the process that reported it. There is none if the state was measured from outside. */
type ObservedFlow = FlowState & { service?: string; host?: string };

const DEFINITIONS: Readonly<Record<string, FlowDefinition>> = FLOWS;
const MAX_LISTED_NAMES = 5;

/** Checks the flows that the processes report, and the backlogs of the streams' readers. */
export function checkFlows(
  vitals: readonly Pick<Vitals, 'service' | 'host' | 'flows'>[],
  backlogs: readonly ReaderBacklogAge[] = [],
): HealthFinding[] {
  const reportedFlows = vitals.flatMap(({ service, host, flows = [] }) =>
    flows.map((flow): ObservedFlow => ({ ...flow, service, host })),
  );
  const readerFlows = backlogs.flatMap(({ stream, name, ageMs }): ObservedFlow[] => {
    const about = `${stream}/${name}`;
    // The copy of the audit log is a file too.
    const backend = stream === AUDIT_STREAM && (name === 'copy' ? 'file' : name);
    const failingFlow = reportedFlows.find(
      (flow) =>
        flow.failures && (flow.about === about || (flow.name === 'audit_backend' && flow.about === backend)),
    );
    // The reader's failures only explain the wait here. They are checked with the process that reported them.
    const failures = failingFlow?.failures && { ...failingFlow.failures, count: 0 };
    return [{ name: 'reader', about, waiting_ms: ageMs, ...(failures && { failures }) }];
  });
  return checkFlowStates([...reportedFlows, ...readerFlows]);
}

/** Applies the three rules. Processes that have the same problem share one finding. */
export function checkFlowStates(states: readonly ObservedFlow[]): HealthFinding[] {
  const groups = Map.groupBy(states, (flow) =>
    // A flow whose wording names no subject gets one finding for each service instead.
    getFlowDefinition(flow.name).label.includes('@')
      ? `${flow.name} ${flow.about}`
      : `${flow.name} ${flow.service}`,
  );
  return [...groups].flatMap(([about, group]) =>
    [checkFailing, checkWaiting, checkDropping].flatMap((rule) => rule(about, group)),
  );
}

function checkFailing(about: string, group: readonly ObservedFlow[]): HealthFinding[] {
  const { failures: minFailures, spanMs } = FAILING_PROBLEM.limits;
  const failing = group.filter(
    ({ failures }) => failures && failures.count >= minFailures && failures.span_ms >= spanMs,
  );
  return buildFindings('failing', about, failing, ' keep failing', describeLastError(failing));
}

function checkWaiting(about: string, group: readonly ObservedFlow[]): HealthFinding[] {
  const waiting = group.filter(
    ({ name, waiting_ms = 0 }) =>
      waiting_ms > (getFlowDefinition(name).waitMs ?? WAITING_PROBLEM.limits.ageMs),
  );
  const minutes = Math.floor(Math.max(...waiting.map(({ waiting_ms = 0 }) => waiting_ms)) / 60_000);
  const age =
    minutes < 120 ? formatQuantity(minutes, 'minute') : formatQuantity(Math.floor(minutes / 60), 'hour');
  const findings = buildFindings(
    'waiting',
    about,
    waiting,
    ` have waited for ${age}`,
    describeLastError(waiting),
  );
  const [first] = waiting;
  // A slow hook may still succeed. It becomes a problem once it is killed, or its reader falls behind.
  if (first?.name === 'hook') return findings.map(demoteToWarning);
  // A reader's backlog has its own alert.
  return findings.map((finding) =>
    first?.name === 'reader' ? { ...finding, check: 'reader', about: first.about } : finding,
  );
}

function checkDropping(about: string, group: readonly ObservedFlow[]): HealthFinding[] {
  const dropping = group.filter(({ drops }) => drops !== undefined);
  const [first] = dropping;
  if (first === undefined) return [];
  const total = dropping.reduce((sum, { drops }) => sum + (drops?.count ?? 0), 0);
  const outcome = `: ${formatQuantity(total, getFlowDefinition(first.name).item)} dropped`;
  return buildFindings('dropping', about, dropping, outcome, `Last cause: ${first.drops?.cause}.`);
}

/** @param outcome completes the title */
function buildFindings(
  rule: FlowProblemKind,
  about: string,
  flows: readonly ObservedFlow[],
  outcome: string,
  reason: string,
): HealthFinding[] {
  const [first] = flows;
  if (first === undefined) return [];
  const { label, advice: usualAdvice, failingAdvice, remedies = {}, urgent } = getFlowDefinition(first.name);
  const advice = (rule === 'failing' && failingAdvice) || usualAdvice;
  // Drops have causes of their own.
  const cause = rule === 'dropping' ? undefined : findLastFailures(flows)?.cause;
  const remedy = Object.entries(remedies).find(([name]) => name === cause)?.[1];
  const fillInSubject = (text: string) => text.replaceAll('@', () => first.about);
  const subjects = label.includes('@') ? '' : formatNames(flows.map((flow) => flow.about));
  const hosts = formatNames(flows.map(({ host }) => host));
  const services = formatNames(flows.map(({ service }) => service));
  const source = hosts && `Reported by ${services} on ${hosts}${subjects && ` for ${subjects}`}.`;
  const problem = {
    urgency: urgent?.includes(rule) ? 'now' : 'soon',
    title: fillInSubject(label) + outcome,
    detail: [reason, source, fillInSubject(advice), remedy].filter(Boolean).join(' '),
  } as const;
  return [{ check: rule, part: findResponsiblePart(first), about, problem }];
}

function findResponsiblePart({ name, about, service }: ObservedFlow): PartName | undefined {
  if (name === 'reader') return getInstallationPartForReader(about);
  if (name === 'audit_backend') return getInstallationPartForReader(`${AUDIT_STREAM}/${about}`);
  const { part, label } = getFlowDefinition(name);
  return part ?? (label.includes('@') ? undefined : (service as PartName));
}

function findLastFailures(flows: readonly ObservedFlow[]): FlowState['failures'] {
  return flows.find(({ failures }) => failures)?.failures;
}

function describeLastError(flows: readonly ObservedFlow[]): string {
  const error = findLastFailures(flows)?.error;
  return error === undefined ? '' : `Last error: ${error.replace(/\.$/u, '')}.`;
}

function formatNames(names: readonly (string | undefined)[]): string {
  const uniqueNames = [...new Set(names.flatMap((name) => name || []))].sort();
  return formatShortList(uniqueNames, MAX_LISTED_NAMES);
}

/** A flow without a definition still counts. */
function getFlowDefinition(name: string): FlowDefinition {
  return (
    DEFINITIONS[name] ?? {
      label: `Items of the flow ${name}`,
      item: 'item',
      advice: 'The log has the details.',
    }
  );
}

type StreamTimes = Pick<
  StreamStatus,
  'name' | 'messages' | 'firstSeq' | 'firstAtMs' | 'lastSeq' | 'lastAtMs' | 'seenAtMs'
>;

/**
 * Dates each reader's backlog from outside, because a stuck reader may say nothing. AUDIT keeps only unhandled records,
 * so its first message dates the slowest reader's backlog. Otherwise the last message gives a lower bound.
 */
export function computeBacklogAges(
  streams: readonly StreamTimes[],
  readers: readonly ConsumerLag[],
): ReaderBacklogAge[] {
  return readers.flatMap(
    ({ stream: streamName, name, pending, unacknowledged, handledSeq, readers: pulls }) => {
      const stream = streams.find((candidate) => candidate.name === streamName);
      if (stream === undefined || stream.messages === 0 || pending + unacknowledged === 0) return [];
      // A reader that is absent has its own finding.
      if (handledSeq >= stream.lastSeq || pulls + unacknowledged === 0) return [];
      const storedAtMs = handledSeq < stream.firstSeq ? stream.firstAtMs : stream.lastAtMs;
      return { stream: streamName, name, ageMs: stream.seenAtMs - storedAtMs };
    },
  );
}
