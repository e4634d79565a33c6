import {
  AUDIT_STREAM,
  demote,
  type Finding,
  FLOWS,
  type FlowDefinition,
  type FlowRule,
  type FlowState,
  HEALTH_CHECKS,
  type PartName,
  quantity,
  type Vitals,
} from '@colonnade/contracts';
import type { ConsumerLag, StreamFill } from '../inspect.ts';
import { blameReader } from './judge-streams.ts';

/** A flow's state, and the process that reported it. There is none if the state was measured from outside. */
type SeenFlow = FlowState & { service?: string; host?: string };

/** Dates a reader's oldest unhandled message. */
export type Backlog = Pick<ConsumerLag, 'stream' | 'name'> & { ageMs: number };

const DEFINITIONS: Readonly<Record<string, FlowDefinition>> = FLOWS;
const NAMED = 5;

/** Judges the flows that the processes report, and the backlogs of the streams' readers. */
export function judgeFlows(
  vitals: readonly Pick<Vitals, 'service' | 'host' | 'flows'>[],
  backlogs: readonly Backlog[] = [],
): Finding[] {
  const reported = vitals.flatMap(({ service, host, flows = [] }) =>
    flows.map((flow): SeenFlow => ({ ...flow, service, host })),
  );
  const ofReaders = backlogs.flatMap(({ stream, name, ageMs }): SeenFlow[] => {
    const about = `${stream}/${name}`;
    // The copy of the audit log is a file too.
    const backend = stream === AUDIT_STREAM && (name === 'copy' ? 'file' : name);
    const told = reported.find(
      (one) =>
        one.failures && (one.about === about || (one.name === 'audit_backend' && one.about === backend)),
    );
    // The reader's failures only explain the wait here. They are judged with the process that reported them.
    const failures = told?.failures && { ...told.failures, count: 0 };
    return [{ name: 'reader', about, waiting_ms: ageMs, ...(failures && { failures }) }];
  });
  return judgeStates([...reported, ...ofReaders]);
}

/** Applies the three rules. Processes that have the same problem share one finding. */
export function judgeStates(states: readonly SeenFlow[]): Finding[] {
  const groups = Map.groupBy(states, (one) =>
    // A flow whose wording names no subject gets one finding for each service instead.
    definitionOf(one.name).what.includes('@') ? `${one.name} ${one.about}` : `${one.name} ${one.service}`,
  );
  return [...groups].flatMap(([about, group]) =>
    [judgeFailing, judgeWaiting, judgeDropping].flatMap((rule) => rule(about, group)),
  );
}

function judgeFailing(about: string, group: readonly SeenFlow[]): Finding[] {
  const { failures: least, spanMs } = HEALTH_CHECKS.failing.limits;
  const failing = group.filter(
    ({ failures }) => failures && failures.count >= least && failures.span_ms >= spanMs,
  );
  return report('failing', about, failing, ' keep failing', lastErrorOf(failing));
}

function judgeWaiting(about: string, group: readonly SeenFlow[]): Finding[] {
  const waiting = group.filter(
    ({ name, waiting_ms = 0 }) =>
      waiting_ms > (definitionOf(name).waitMs ?? HEALTH_CHECKS.waiting.limits.ageMs),
  );
  const minutes = Math.floor(Math.max(...waiting.map(({ waiting_ms = 0 }) => waiting_ms)) / 60_000);
  const age = minutes < 120 ? quantity(minutes, 'minute') : quantity(Math.floor(minutes / 60), 'hour');
  const findings = report('waiting', about, waiting, ` have waited for ${age}`, lastErrorOf(waiting));
  const [first] = waiting;
  // A slow hook may still succeed. It becomes a problem once it is killed, or its reader falls behind.
  if (first?.name === 'hook') return findings.map(demote);
  // A reader's backlog has its own alert.
  return findings.map((one) =>
    first?.name === 'reader' ? { ...one, check: 'reader', about: first.about } : one,
  );
}

function judgeDropping(about: string, group: readonly SeenFlow[]): Finding[] {
  const dropping = group.filter(({ drops }) => drops !== undefined);
  const [first] = dropping;
  if (first === undefined) return [];
  const total = dropping.reduce((sum, { drops }) => sum + (drops?.count ?? 0), 0);
  const lost = `: ${quantity(total, definitionOf(first.name).item)} dropped`;
  return report('dropping', about, dropping, lost, `Last cause: ${first.drops?.cause}.`);
}

/** @param outcome completes the title */
function report(
  rule: FlowRule,
  about: string,
  seen: readonly SeenFlow[],
  outcome: string,
  why: string,
): Finding[] {
  const [first] = seen;
  if (first === undefined) return [];
  const { what, advice, remedies, urgent } = definitionOf(first.name);
  const remedy = remedies?.find(([cause]) => cause.test(why))?.[1];
  const named = (text: string) => text.replaceAll('@', () => first.about);
  const subjects = what.includes('@') ? '' : nameSome(seen.map((one) => one.about));
  const hosts = nameSome(seen.map(({ host }) => host));
  const services = nameSome(seen.map(({ service }) => service));
  const where = hosts && `Reported by ${services} on ${hosts}${subjects && ` for ${subjects}`}.`;
  const problem = {
    urgency: urgent?.includes(rule) ? 'now' : 'soon',
    title: named(what) + outcome,
    detail: [why, where, named(advice), remedy].filter(Boolean).join(' '),
  } as const;
  return [{ check: rule, part: blame(first), about, problem }];
}

function blame({ name, about, service }: SeenFlow): PartName | undefined {
  if (name === 'reader') return blameReader(about);
  if (name === 'audit_backend') return blameReader(`${AUDIT_STREAM}/${about}`);
  const { part, what } = definitionOf(name);
  return part ?? (what.includes('@') ? undefined : (service as PartName));
}

function lastErrorOf(seen: readonly SeenFlow[]): string {
  const error = seen.find(({ failures }) => failures)?.failures?.error;
  return error === undefined ? '' : `Last error: ${error.replace(/\.$/u, '')}.`;
}

function nameSome(names: readonly (string | undefined)[]): string {
  const all = [...new Set(names.filter(Boolean))].sort();
  return all.slice(0, NAMED).join(', ') + (all.length > NAMED ? ` and ${all.length - NAMED} more` : '');
}

/** A later release may report a flow that this one does not know, and it still counts. */
function definitionOf(name: string): FlowDefinition {
  return (
    DEFINITIONS[name] ?? {
      what: `Items of the flow ${name}`,
      item: 'item',
      advice: 'The log has the details.',
    }
  );
}

type Stream = Pick<
  StreamFill,
  'name' | 'messages' | 'firstSeq' | 'firstAtMs' | 'lastSeq' | 'lastAtMs' | 'seenAtMs'
>;

/**
 * Dates each reader's backlog from outside, because a stuck reader may say nothing. AUDIT keeps only unhandled records,
 * so its first message dates the slowest reader's backlog. Otherwise the last message gives a lower bound.
 */
export function dateBacklogs(streams: readonly Stream[], readers: readonly ConsumerLag[]): Backlog[] {
  return readers.flatMap(({ stream: of, name, pending, unacknowledged, handledSeq, readers: pulls }) => {
    const stream = streams.find((one) => one.name === of);
    if (stream === undefined || stream.messages === 0 || pending + unacknowledged === 0) return [];
    // A reader that is absent has its own finding.
    if (handledSeq >= stream.lastSeq || pulls + unacknowledged === 0) return [];
    const storedAtMs = handledSeq < stream.firstSeq ? stream.firstAtMs : stream.lastAtMs;
    return { stream: of, name, ageMs: stream.seenAtMs - storedAtMs };
  });
}
