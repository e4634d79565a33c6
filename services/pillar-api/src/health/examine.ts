import type { Bus } from '@colonnade/bus';
import { judgeFlows } from '@colonnade/bus/judge-flows';
import { findSilent, judgeProcesses } from '@colonnade/bus/judge-processes';
import { findLostHosts } from '@colonnade/bus/judge-services';
import {
  judgeCopies,
  judgeFill,
  judgeProvisioned,
  judgeReaders,
  judgeStoring,
} from '@colonnade/bus/judge-streams';
import {
  type Call,
  ColonnadeError,
  type Evidence,
  type Finding,
  SERVICE_EVENTS_STREAM,
  type TlsReport,
  tlsStatus,
  unanswering,
  unknownState,
  type Vitals,
  withUnknowns,
} from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import type { PillarApiConfig } from '../config.ts';
import type { ReferenceCache } from '../effects/reference-cache.ts';
import type { Generator } from '../generated/generator.ts';
import type { StateEvidence } from '../minions/states/evidence.ts';
import type { Events } from '../telemetry.ts';
import { readBacklogs } from './backlogs.ts';
import { watchReferences } from './broken-references.ts';
import { findHookProblems, judgeFailedEvents, judgeSkippedHooks } from './hook-problems.ts';
import { judgeBridge } from './judge-bridge.ts';
import { judgeBridgeKeys } from './judge-bridge-keys.ts';
import { judgeDisk, judgeDisks, judgeUnreadable } from './judge-disks.ts';
import { judgeBackup, judgeEnd, judgeOwnCertificates } from './judge-ends.ts';
import { judgeGenerated } from './judge-generated.ts';
import { judgeIssuers } from './judge-issuers.ts';
import { judgeRootKey } from './judge-root-key.ts';
import { judgeRotation, judgeSourceEnd } from './judge-rotation.ts';
import { judgeSaltBox } from './judge-salt-box.ts';
import { judgeSaltBoxListeners } from './judge-salt-box-listeners.ts';
import { examineMinions, type MinionCounts } from './minion-problems.ts';
import { judgeOlderMerges } from './older-merges.ts';
import { expectOptionalServices } from './optional-services.ts';
import { examineSubscribers, type SubscriberParts } from './subscriber-problems.ts';
import { readTokenEnds } from './token-ends.ts';
import { estimateUnhandled, type Reached } from './unhandled.ts';

type Survey = Awaited<ReturnType<Bus['survey']>>;
type Parts = SubscriberParts & {
  bus: Pick<Bus, 'request' | 'survey' | 'readStream'>;
  config: Pick<PillarApiConfig, 'outboxMaxAgeMs' | 'masterSilenceS'>;
  events: Pick<Events, 'examined'>;
  references: ReferenceCache;
  evidence: Pick<StateEvidence, 'gap'>;
  findEmergencies(): Promise<Finding[]>;
  findStuckProtections(): Promise<Finding[]>;
  generator: Pick<Generator, 'lastPass'>;
};

/** A field is undefined if its source was unreachable. */
export type Examination = {
  minions: MinionCounts | undefined;
  findings: Finding[];
  survey: Survey | undefined;
  /** The store's clock, and the number of masters. */
  estate: { tick: number; masters: number } | undefined;
  /** The optional services that are expected to run. */
  optional: readonly string[] | undefined;
  rotations: TlsReport[] | undefined;
  hasExchange: boolean;
};
/** Checks every component and updates the metrics. An unreachable component is reported as a finding, not an error. */
export type Examine = (call: Call) => Promise<Examination>;

const SURVEY_KEPT_MS = 3000;
const TRY_AGAIN = 'If this continues for more than a few seconds, run "colonnade status".';
/** The evidence that is missing while each source is unreachable. */
const SOURCES = {
  NATS: ['nats', 'vitals', 'streams', 'hook-runner', 'tls-rotator'],
  'The store': ['store'],
  'hook-runner': ['hook-runner'],
  'tls-rotator': ['tls-rotator'],
} as const satisfies Record<string, readonly Evidence[]>;

export function createExaminer(parts: Parts): Examine {
  const askBus = shareSurvey(parts.bus);
  const { store, bus, config } = parts;
  const examineReferences = watchReferences(store, parts.references);
  const missingInboxes = new Map<string, number>();
  return async (call) => {
    const findings: Finding[] = [];
    let minions: MinionCounts | undefined;
    let estate: Examination['estate'];
    const ask = <T>(who: keyof typeof SOURCES, answer: Promise<T>) =>
      answer.catch((thrown: unknown) => {
        if (!(thrown instanceof ColonnadeError)) throw thrown;
        if (findings.some(({ about }) => about === who)) return undefined;
        findings.push(
          unanswering(who, `${who} is unreachable`, `${thrown.message}. ${TRY_AGAIN}`, SOURCES[who]),
        );
        return undefined;
      });
    const survey = await ask('NATS', askBus());
    // Waiting for a stream has used up the call's time budget, so a healthy service would seem unreachable.
    const askable = survey?.storageFault === undefined ? survey?.services : [];
    const runs = (service: string) => askable?.some(({ name }) => name === service);
    const refusals = survey?.vitals.flatMap((one) => one.redis_refusals ?? []) ?? [];
    const [subscribers, optional, tls, ...others] = await Promise.all([
      ask('The store', examineSubscribers(parts, missingInboxes)).then(
        (seen) => seen ?? { findings: [], reached: [] },
      ),
      ask('The store', expectOptionalServices(store, survey?.services ?? [])),
      runs('tls-rotator')
        ? ask('tls-rotator', examineIngressCertificates(bus, survey?.vitals ?? [], call))
        : undefined,
      runs('hook-runner') ? ask('hook-runner', findHookProblems(bus, call)) : [],
      ask('The store', examineStore(store, survey?.vitals ?? [], config.outboxMaxAgeMs)).then(
        async (found) => {
          if (found === undefined) return undefined;
          const more = await ask(
            'The store',
            Promise.all([
              examineReferences(),
              examineMinions(
                store,
                { gap: parts.evidence.gap(), refusals },
                1000 * config.masterSilenceS,
              ).then((examined) => {
                minions = examined.counts;
                estate = examined.estate;
                return examined.findings;
              }),
              parts.findEmergencies(),
              parts.findStuckProtections(),
            ]),
          );
          return [...found, ...(more?.flat() ?? [])];
        },
      ),
    ]);
    const ofBus =
      survey && (await ask('NATS', examineSurvey(bus, survey, optional ?? [], subscribers.reached)));
    findings.push(...[ofBus, tls?.findings, ...others, subscribers.findings].flatMap((some) => some ?? []));
    findings.push(...judgeGenerated(parts.generator.lastPass()));
    const missing: Evidence[] = [];
    // This process answers too, so no vitals at all means that NATS did not pass the request on.
    if (!survey?.vitals.length) missing.push('vitals');
    if (!runs('hook-runner')) missing.push('hook-runner');
    const all = withUnknowns(findings, missing);
    parts.events.examined(all);
    const hasExchange = config.exchangeUrl !== undefined;
    return { findings: withoutRepeats(all), minions, survey, estate, optional, rotations: tls?.items, hasExchange };
  };
}

function withoutRepeats(findings: readonly Finding[]): Finding[] {
  const reported = new Set(findings.flatMap(({ check, problem }) => (problem ? [check] : [])));
  return findings.filter(({ repeats }) => repeats === undefined || !reported.has(repeats));
}

/** A survey queries every process, so callers within three seconds share the result. */
function shareSurvey(bus: Pick<Bus, 'survey'>): Bus['survey'] {
  let kept: { untilMs: number; found: ReturnType<Bus['survey']> } | undefined;
  return () => {
    if (kept === undefined || kept.untilMs < performance.now())
      kept = { untilMs: performance.now() + SURVEY_KEPT_MS, found: bus.survey() };
    return kept.found;
  };
}

async function examineSurvey(
  bus: Parts['bus'],
  survey: Survey,
  optional: readonly string[],
  inboxes: readonly Reached[],
) {
  const { services, streams, consumers, vitals, notes, storageFault } = survey;
  const pinged = services.map(({ name }) => name);
  const silent = findSilent(survey, optional);
  const ofProcesses = [
    ...judgeProcesses(survey, optional),
    ...judgeBridge(vitals, pinged),
    ...judgeSaltBox(vitals),
    ...judgeSaltBoxListeners(vitals),
    ...judgeRootKey(vitals),
    ...judgeOlderMerges(vitals),
    ...judgeBridgeKeys(vitals),
    ...judgeIssuers(vitals),
    ...judgeFailedEvents(vitals),
    ...judgeSkippedHooks(vitals),
    ...judgeDisks(vitals),
    ...judgeUnreadable(vitals),
    ...judgeOwnCertificates([...vitals, notes]),
    ...judgeBackup(notes.lastBackup),
  ];
  if (storageFault !== undefined) {
    const detail = `${storageFault}. NATS may be electing a leader, so try again. ${TRY_AGAIN}`;
    return [
      ...ofProcesses,
      ...judgeFlows(vitals),
      unanswering('NATS', 'A NATS stream is not responding', detail, [
        'streams',
        'hook-runner',
        'tls-rotator',
      ]),
    ];
  }
  const lostHosts = findLostHosts(vitals, notes.placement, pinged);
  const hooks = consumers
    .filter(({ stream }) => stream === SERVICE_EVENTS_STREAM)
    .map(({ name, handledSeq }) => ({ reader: name, handledUntil: () => handledSeq }));
  const ofServices = streams.find(({ name }) => name === SERVICE_EVENTS_STREAM);
  return [
    ...ofProcesses,
    ...judgeProvisioned(streams, consumers),
    ...judgeStoring(streams, vitals),
    ...judgeFill(streams, await estimateUnhandled(bus, ofServices, [...hooks, ...inboxes])),
    ...judgeCopies('NATS server', streams, lostHosts),
    ...judgeFlows(vitals, await readBacklogs(bus, survey)),
    ...judgeReaders(consumers, silent, notes.placement, lostHosts),
  ];
}

/**
 * Checks when tls-rotator's source certificates expire, and which rotations need attention.
 * @throws ColonnadeError `unavailable`
 */
async function examineIngressCertificates(
  bus: Parts['bus'],
  vitals: readonly Vitals[],
  call: Call,
): Promise<{ items: TlsReport[]; findings: Finding[] }> {
  const { items, leader } = await bus.request(tlsStatus, {}, call);
  const findings = [...items.flatMap((one) => judgeSourceEnd(one, vitals)), ...items.map(judgeRotation)];
  if (leader !== null) return { items, findings };
  const detail =
    'Either tls-rotator cannot reach Kubernetes, or none of its replicas leads. Run "colonnade tls status" to see which, and check its log.';
  findings.push(unknownState('the current state of the rotations', detail, ['tls-rotator']));
  return { items, findings };
}

async function examineStore(store: EstateStore, vitals: readonly Vitals[], outboxMaxAgeMs: number) {
  const tokens = (await readTokenEnds(store)).map(({ id, atMs }) => judgeEnd('token', id, atMs));
  const inUse = new Map(vitals.flatMap((one) => one.master_tokens).map((token) => [token.id, token]));
  for (const { master, id, ends_at_ms } of inUse.values()) {
    const isValid = (await store.getMaster(master))?.tokenIds.includes(id);
    if (isValid) tokens.push(judgeEnd('master_token', `${id} of the master ${master}`, ends_at_ms));
  }
  const disk = await store.readDisk?.();
  const findings = disk ? [...tokens, judgeDisk('MongoDB', "the primary's dbPath", disk)] : tokens;
  const [oldest] = await store.readOutbox(1);
  const ageMs = oldest === undefined ? 0 : Date.now() - oldest.timeMs;
  if (ageMs <= outboxMaxAgeMs) return findings;
  const title = `An event has waited ${Math.round(ageMs / 1000)} s for NATS`;
  const detail = `Hooks, generations and subscribers are waiting too. Check pillar-api's log to see why NATS does not accept the event.`;
  const waiting: Finding = { check: 'outbox', about: 'outbox', problem: { urgency: 'now', title, detail } };
  return [...findings, waiting];
}
