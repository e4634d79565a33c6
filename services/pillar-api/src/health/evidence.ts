import type { Bus, BusSnapshot } from '@colonnade/bus';
import {
  type CallContext,
  ColonnadeError,
  OPTIONAL_SERVICES,
  type Teams,
  tlsStatus,
  toColonnadeError,
} from '@colonnade/contracts';
import {
  buildMissingEvidenceFinding,
  buildUnresponsiveFinding,
  computeBacklogAges,
  type EmergencyChange,
  findLostHosts,
  findUnresponsiveServices,
  type HealthFinding,
  isEveryProcessPresent,
  STREAM_DEPENDENTS,
  type StuckProtection,
  TRY_AGAIN,
} from '@colonnade/health';
import type { PillarApiConfig } from '../config.ts';
import type { ReferenceCache } from '../effects/reference-cache.ts';
import type { GeneratedValueScheduler } from '../generated-values/generator.ts';
import { createPerMasterMinionCounter } from '../minions/counts.ts';
import type { StateReliabilityMonitor } from '../minions/states/reliability.ts';
import { createMasterSilenceTracker } from '../minions/states/silence.ts';
import type { Telemetry } from '../telemetry.ts';
import { estimateUnhandledBytes, readBacklogs } from './backlogs.ts';
import { readMinionStateSummary } from './fleet-evidence.ts';
import { fetchHookHealthEvidence } from './hook-evidence.ts';
import { trackExpectedOptionalServices } from './optional-services.ts';
import { classifyMasterReportReception } from './report-reception.ts';
import { examineSubscribers, type SubscriberCheckDeps } from './subscriber-problems.ts';

export type HealthSources = SubscriberCheckDeps & {
  bus: Pick<Bus, 'request' | 'survey' | 'readStream'>;
  config: Pick<PillarApiConfig, 'outboxMaxAgeMs' | 'masterSilenceS' | 'minionsPerMaster' | 'isRehearsal'>;
  telemetry: Pick<Telemetry, 'healthChecked' | 'jobFailed'>;
  teams?: Teams | undefined;
  references: ReferenceCache;
  evidence: Pick<StateReliabilityMonitor, 'gap'>;
  findEmergencies(): Promise<EmergencyChange[]>;
  findStuckProtections(): Promise<StuckProtection[]>;
  generator: Pick<GeneratedValueScheduler, 'getLastPass'>;
};
/** Calls `create` only once in the life of the process, for whatever must be remembered between examinations. */
export type GetOrCreate = <T>(create: (sources: HealthSources) => T) => T;
export type CollectedEvidence = Awaited<ReturnType<typeof collectEvidence>>;

const SURVEY_TTL_MS = 3000;
const OUTAGES: Readonly<Record<string, Pick<HealthFinding, 'part' | 'missingEvidence'>>> = {
  NATS: { part: 'nats', missingEvidence: ['nats', 'vitals', ...STREAM_DEPENDENTS] },
  'The store': { part: 'store', missingEvidence: ['store'] },
  'hook-runner': { part: 'hook-runner', missingEvidence: ['hook-runner'] },
  'tls-rotator': { part: 'tls-rotator', missingEvidence: ['tls-rotator'] },
};
const NO_SURVEY: BusSnapshot = {
  services: [],
  vitals: [],
  vitalsWindowMs: 0,
  streams: [],
  consumers: [],
  storageFailure: undefined,
  notes: { lastBackup: undefined, certificates: [], placement: [], minimums: {} },
};
const createInboxTracker = () => new Map<string, number>();

/** Reads what the checks and the report share. A read that fails is listed in `failures`, and the others continue. */
export async function collectEvidence(sources: HealthSources, getOrCreate: GetOrCreate, call: CallContext) {
  const { store, bus, telemetry } = sources;
  const failures = new Map<string, HealthFinding>();
  const tryRead = <T>(subject: string, promise: Promise<T>) =>
    promise.catch((error: unknown): undefined => {
      if (!(error instanceof ColonnadeError)) telemetry.jobFailed('measureHealth', error);
      const detail = `${toColonnadeError(error).message}. ${TRY_AGAIN}`;
      const outage = {
        ...buildUnresponsiveFinding(subject, `${subject} is unreachable`, detail),
        ...OUTAGES[subject],
      };
      if (!failures.has(subject))
        failures.set(subject, subject in OUTAGES ? outage : buildMissingEvidenceFinding(subject, detail));
    });
  const survey = await tryRead('NATS', getOrCreate(createCachedSurvey)());
  const { services, vitals, notes, storageFailure } = survey ?? NO_SURVEY;
  const intactSurvey = storageFailure === undefined ? survey : undefined;
  const { streams, consumers } = intactSurvey ?? NO_SURVEY;
  const pinged = services.map(({ name }) => name);
  const ifRunning = (service: string) => (pinged.includes(service) ? intactSurvey : undefined);
  const gap = sources.evidence.gap();
  const [outbox, fleet, subscribers, optional, tls, hooks, backlogs] = await Promise.all([
    tryRead('The store', store.readOutbox(1)),
    tryRead(
      'The store',
      getOrCreate(createMasterSilenceTracker)(classifyMasterReportReception(survey ?? NO_SURVEY))
        .then(getOrCreate(createPerMasterMinionCounter))
        .then((sizes) => readMinionStateSummary(store, sizes, gap)),
    ),
    tryRead('The store', examineSubscribers(sources, getOrCreate(createInboxTracker))),
    tryRead('The store', trackExpectedOptionalServices(store, services)),
    ifRunning('tls-rotator') && tryRead('tls-rotator', bus.request(tlsStatus, {}, call)),
    ifRunning('hook-runner') && tryRead('hook-runner', fetchHookHealthEvidence(bus, call)),
    intactSurvey && tryRead("the readers' oldest messages", readBacklogs(bus, intactSurvey)),
  ]);
  const inboxes = subscribers?.positions ?? [];
  const unhandled =
    intactSurvey && (await tryRead('the waiting events', estimateUnhandledBytes(bus, intactSurvey, inboxes)));
  // This process answers too, so no vitals at all means that NATS did not pass the request on.
  const busEvidence = { nats: survey, vitals: vitals[0], streams: intactSurvey, 'hook-runner': hooks };
  const required = { ...busEvidence, store: outbox ?? fleet };
  return {
    ...sources,
    ...(survey ?? NO_SURVEY),
    survey,
    consumers,
    pinged,
    outbox,
    fleet,
    subscribers,
    optional,
    tls,
    hooks,
    unhandled,
    silent: survey ? findUnresponsiveServices(survey, optional ?? []) : [],
    lostHosts: findLostHosts(vitals, notes.placement, pinged),
    backlogs: backlogs ?? computeBacklogAges(streams, consumers),
    failures: [...failures.values()],
    missing: (Object.keys(required) as (keyof typeof required)[]).filter((source) => !required[source]),
  };
}

/** A survey queries every process, so callers within three seconds share the result. */
function createCachedSurvey(sources: HealthSources): () => Promise<BusSnapshot> {
  let cached: { untilMs: number; survey: Promise<BusSnapshot> } | undefined;
  return () => {
    if (cached === undefined || cached.untilMs < performance.now())
      cached = { untilMs: performance.now() + SURVEY_TTL_MS, survey: startSurvey(sources) };
    return cached.survey;
  };
}

function startSurvey({ bus, store }: HealthSources): Promise<BusSnapshot> {
  // The survey must not wait for the store, so it expects every optional service until the store has answered.
  let optional: string[] = [...OPTIONAL_SERVICES];
  trackExpectedOptionalServices(store, []).then(
    (expected) => {
      optional = expected;
    },
    () => {},
  );
  return bus.survey((snapshot) => isEveryProcessPresent(snapshot, optional));
}
