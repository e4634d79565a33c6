import type { Bus } from '@colonnade/bus';
import {
  type Call,
  ColonnadeError,
  type HealthProblem,
  type HealthReport,
  LIMITS,
  tlsStatus,
} from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import type { Principal } from '../auth/authenticate.ts';
import { viewTime } from '../estate/view-fields.ts';
import { findHookProblems } from './hook-problems.ts';
import { judgeEnds, judgeServices, judgeStreams } from './judge.ts';
import { readTokenEnds } from './token-ends.ts';

type Deps = {
  store: Pick<EstateStore, 'listTokens'>;
  bus: Pick<Bus, 'request'>;
  survey: Bus['survey'];
  askExchange: () => Promise<HealthProblem[]>;
};
type Ends = HealthReport['ends'];

const SURVEY_KEPT_MS = 3000;

/** A survey asks every process, so callers within three seconds share one. */
export function shareSurvey(bus: Pick<Bus, 'survey'>): Bus['survey'] {
  let kept: { untilMs: number; found: ReturnType<Bus['survey']> } | undefined;
  return () => {
    if (kept === undefined || kept.untilMs < performance.now())
      kept = { untilMs: performance.now() + SURVEY_KEPT_MS, found: bus.survey() };
    return kept.found;
  };
}

/** Asks every part how it is. A part that cannot answer is a problem in the report, not an error. */
export async function reportHealth(
  { store, bus, survey: askBus, askExchange }: Deps,
  principal: Principal,
  call: Call,
): Promise<HealthReport> {
  const problems: HealthProblem[] = [];
  const ask = <T>(who: string, answer: Promise<T>) =>
    answer.catch((thrown: unknown) => {
      if (!(thrown instanceof ColonnadeError)) throw thrown;
      problems.push({
        kind: 'service',
        urgency: 'now',
        title: `${who} cannot be asked`,
        detail: thrown.message,
      });
      return undefined;
    });
  const survey = await ask('NATS', askBus());
  const { services = [], streams = [], consumers = [] } = survey ?? {};
  const runs = (service: string) => services.some(({ name }) => name === service);
  const [hooks = [], certificates = [], tokens = [], subscribers = []] = await Promise.all([
    runs('hook-runner') ? ask('hook-runner', findHookProblems(bus, call)) : [],
    runs('tls-rotator') ? ask('tls-rotator', readCertificateEnds(bus, call)) : [],
    ask('The store', readVisibleTokenEnds(store, principal)),
    ask('The exchange', askExchange()),
  ]);
  const nowMs = Date.now();
  const ends = [...certificates, ...tokens]
    .sort((a, b) => a.at.localeCompare(b.at))
    .slice(0, LIMITS.pageRows);
  if (survey !== undefined) problems.push(...judgeServices(services), ...judgeStreams(streams, consumers));
  problems.push(...hooks, ...subscribers, ...judgeEnds(ends, nowMs));
  return {
    at: viewTime(nowMs),
    problems: problems.sort((a, b) => a.urgency.localeCompare(b.urgency)),
    services: services.map(({ name, version, started }) => ({ name, version, started_at: started })),
    streams: streams.map(({ name, messages, bytes, maxBytes }) => ({
      name,
      messages,
      bytes,
      max_bytes: Math.max(0, maxBytes),
    })),
    readers: consumers.map(({ stream, name, pending }) => ({ stream, name, waiting: pending })),
    ends,
  };
}

async function readCertificateEnds(bus: Deps['bus'], call: Call): Promise<Ends> {
  const { items } = await bus.request(tlsStatus, {}, call);
  return items.flatMap(({ name, source }) => {
    const endMs = Date.parse(source.not_after ?? '');
    return Number.isNaN(endMs) ? [] : [{ kind: 'certificate', name, at: viewTime(endMs) }];
  });
}

/** Only an admin sees the tokens of others. */
async function readVisibleTokenEnds(store: Deps['store'], { access, tokenId }: Principal): Promise<Ends> {
  return (await readTokenEnds(store))
    .filter(({ id }) => id === tokenId || access.whole.has('token:write'))
    .map(({ id, atMs }) => ({ kind: 'token', name: id, at: viewTime(atMs) }));
}
