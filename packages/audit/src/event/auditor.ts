import { randomUUID } from 'node:crypto';
import type { Bus } from '@colonnade/bus';
import {
  AUDIT_TRACE_ID,
  type AuditEvent,
  type AuditStage,
  auditSubject,
  type BusUser,
  ColonnadeError,
  startCall,
} from '@colonnade/contracts';
import { currentTraceId, inSpan } from '@colonnade/service-kit/spans';
import type { PolicyEvaluator } from '../policy/evaluate.ts';
import type { AuditDecision, AuditLevel } from '../policy/types.ts';
import { sendUntilStored } from './backlog.ts';
import { type Batch, type Batcher, createBatcher } from './batcher.ts';
import { buildEvent, encodeEvent, microTime } from './build-event.ts';
import { type AuditOutcome, type AuditRequest, attributesOf } from './request.ts';
import { type AuditWatch, silentWatch } from './watch.ts';

/** One request on record. Each call waits until the stream has acknowledged the record, if the policy wants one. */
export type AuditSpan = {
  auditID: string;
  /** @throws ColonnadeError `bus_unavailable`: the record is not stored, so the act must not happen */
  received(): Promise<void>;
  /** @throws ColonnadeError `bus_unavailable`: the record is not stored, so no result may be given */
  complete(outcome: AuditOutcome): Promise<void>;
  /**
   * As complete, for what happens thousands of times a second. Its messages are larger, and are counted as batches.
   * @throws ColonnadeError `bus_unavailable`: the record is not stored, so no result may be given
   */
  completeBatched(outcome: AuditOutcome): Promise<void>;
  /**
   * Like completeBatched, but retries until the stream has the record. All tries of a batch use one message id, so a
   * lost acknowledgement makes no second record. Calling completeBatched again would make one.
   * @throws ColonnadeError for a record that no try will store
   */
  completeUntilStored(outcome: AuditOutcome): Promise<void>;
};

/** The part of an auditor that only records actions. */
export type Auditor = { begin(request: AuditRequest): AuditSpan };

/** A span with all the stages a request over HTTP can have. */
export type RequestSpan = AuditSpan & {
  level: AuditLevel;
  /** Records that the answer of a long-running request begins. @throws ColonnadeError `bus_unavailable` */
  started(outcome: AuditOutcome): Promise<void>;
  /** Takes the place of complete when the error handler has failed too. @throws ColonnadeError `bus_unavailable` */
  panicked(outcome: AuditOutcome): Promise<void>;
  /** The bytes of one stage's record, to be sent by other means; undefined when the policy wants none. */
  encode(stage: AuditStage, outcome?: AuditOutcome): Uint8Array | undefined;
  /**
   * The message in which a stage's record was sent without an acknowledgement. The record may be stored all the same,
   * so a retry must repeat this message. Undefined when it was never sent.
   */
  triedIn(stage: AuditStage): Batch | undefined;
};

export type AuditRecorder = {
  begin(request: AuditRequest): RequestSpan;
  /** Stores what a batcher has put together. @throws ColonnadeError `bus_unavailable` */
  publishBatch(batch: Batch, options?: { isRetry: boolean }): Promise<void>;
};

export type AuditorOptions = {
  bus: Pick<Bus, 'publishDurable'> & Partial<Pick<Bus, 'isConnected'>>;
  /** Under whose name records are stored. */
  service: BusUser;
  /** Without one: everything at Metadata. */
  policy?: PolicyEvaluator;
  watch?: AuditWatch;
};

/**
 * The bus repeats a message after two seconds without an acknowledgement. This leaves time for that second try, and
 * for the refusal to reach a caller who waits five seconds.
 */
const PUBLISH_BUDGET_MS = 3000;
/** Behind a message without an acknowledgement, a request must still be refused within its time. */
const STAGE_WAIT_MS = 100;
/** A larger record travels alone, so that a stream without room for it can still take the others. */
const STAGE_BYTES = 128 * 1024;
const UNTIL_STORED_LINGER_MS = 25;
/** As many as crypto-kms' record queue has in flight, so that no record waits for the timer. */
const UNTIL_STORED_ENOUGH = 32;
const EVERYTHING: PolicyEvaluator = {
  evaluate: () => ({ level: 'Metadata', omitStages: [], omitManagedFields: false }),
};

/** Builds audit.k8s.io/v1 events and stores them in the stream AUDIT, under the name of one service. */
export function createAuditor(options: AuditorOptions): AuditRecorder {
  const { service, policy = EVERYTHING, watch = silentWatch } = options;
  const subject = auditSubject(service);
  const publish = async (
    msgId: string,
    payload: Uint8Array,
    { allowDuplicate = false, onSend = () => {} } = {},
  ) => {
    // At once, instead of after the time a publish waits: every request would wait for it.
    if (options.bus.isConnected?.() === false) {
      throw new ColonnadeError('bus_unavailable', 'not connected to NATS: audit records cannot be stored');
    }
    onSend();
    const call = startCall(PUBLISH_BUDGET_MS);
    await options.bus.publishDurable({ subject, msgId, payload, allowDuplicate }, call);
  };
  const publishBatch = async (batch: Batch, { isRetry } = { isRetry: false }) => {
    const startMs = performance.now();
    try {
      await publish(batch.msgId, batch.payload, { allowDuplicate: isRetry });
    } catch (error) {
      watch.failed({ stage: 'batch', error });
      throw error;
    }
    watch.storedInBatch({ count: batch.count, ms: performance.now() - startMs });
  };
  // One at a time: the server syncs one after the other anyway, and what waits meanwhile leaves together.
  const batcher = createBatcher({ send: (batch) => publishBatch(batch), maxInFlight: 1, gathers: true });
  // Nobody waits for these, and each message costs a write to disk on the server and again in the log.
  const untilStored = createBatcher({
    send: (batch) => sendUntilStored({ publishBatch }, batch),
    lingerMs: UNTIL_STORED_LINGER_MS,
    enough: UNTIL_STORED_ENOUGH,
  });
  const sentIn = new WeakMap<Uint8Array, Batch>();
  const createStageBatcher = (): Batcher =>
    createBatcher({
      send: (batch, events) =>
        publish(batch.msgId, batch.payload, {
          onSend() {
            for (const event of events) sentIn.set(event, batch);
          },
        }),
      maxInFlight: 1,
      maxWaitMs: STAGE_WAIT_MS,
      maxBytes: STAGE_BYTES,
      gathers: true,
    });
  // They travel apart, because a failed message of answers is repeated, and a refused request has no beginning.
  const [beginnings, answers] = [createStageBatcher(), createStageBatcher()];
  const ways = { beginnings, answers, sentIn, batcher, untilStored, watch };
  return {
    begin: (request) => createSpan(withTraceId(request), decide(policy, request), ways),
    publishBatch,
  };
}

function withTraceId(request: AuditRequest): AuditRequest {
  const traceId = currentTraceId();
  if (traceId === undefined) return request;
  return { ...request, annotations: { [AUDIT_TRACE_ID]: traceId, ...request.annotations } };
}

function inAuditSpan({ auditID, stage }: AuditEvent, store: () => Promise<void>): Promise<void> {
  const attributes = { 'colonnade.audit.id': auditID, 'colonnade.audit.stage': stage };
  return inSpan('audit record', { kind: 'producer', attributes }, store);
}

type Ways = {
  beginnings: Batcher;
  answers: Batcher;
  /** The message of each record that was sent by these two. */
  sentIn: WeakMap<Uint8Array, Batch>;
  batcher: Batcher;
  untilStored: Batcher;
  watch: AuditWatch;
};

function createSpan(request: AuditRequest, decision: AuditDecision, ways: Ways): RequestSpan {
  const { beginnings, answers, sentIn, batcher, untilStored, watch } = ways;
  const auditID = request.auditID ?? randomUUID();
  const receivedAt = microTime(request.receivedAtMs);
  const { level } = decision;
  const tried = new Map<AuditStage, Batch | undefined>();
  const build = (stage: AuditStage, outcome: AuditOutcome | undefined): AuditEvent | undefined => {
    if (level === 'None' || decision.omitStages.includes(stage)) return undefined;
    return buildEvent(request, { level, auditID, stage, receivedAt, outcome });
  };
  const store = async (stage: AuditStage, outcome?: AuditOutcome) => {
    const event = build(stage, outcome);
    if (event === undefined) return;
    const startMs = performance.now();
    let bytes: Uint8Array | undefined;
    try {
      await inAuditSpan(event, () => {
        bytes = encodeEvent(event);
        return (stage === 'RequestReceived' ? beginnings : answers).add(bytes);
      });
    } catch (error) {
      tried.set(stage, bytes && sentIn.get(bytes));
      watch.failed({ stage, error });
      throw error;
    }
    watch.stored({ stage, level, ms: performance.now() - startMs });
  };
  const storeWithOthers = async (others: Batcher, outcome: AuditOutcome) => {
    const event = build('ResponseComplete', outcome);
    if (event !== undefined) await inAuditSpan(event, () => others.add(encodeEvent(event)));
  };
  return {
    auditID,
    level,
    received: () => store('RequestReceived'),
    started: (outcome) => store('ResponseStarted', outcome),
    complete: (outcome) => store('ResponseComplete', outcome),
    completeBatched: (outcome) => storeWithOthers(batcher, outcome),
    completeUntilStored: (outcome) => storeWithOthers(untilStored, outcome),
    panicked: (outcome) => store('Panic', outcome),
    encode(stage, outcome) {
      const event = build(stage, outcome);
      return event === undefined ? undefined : encodeEvent(event);
    },
    triedIn: (stage) => tried.get(stage),
  };
}

/** What the policy says, lifted to the floor, where the request has one. */
function decide(policy: PolicyEvaluator, request: AuditRequest): AuditDecision {
  const decision = policy.evaluate(attributesOf(request));
  if (request.floor === false) return decision;
  return { ...decision, level: decision.level === 'None' ? 'Metadata' : decision.level, omitStages: [] };
}
