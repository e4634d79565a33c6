import { randomUUID } from 'node:crypto';
import type { Bus } from '@colonnade/bus';
import {
  type AuditEvent,
  type AuditStage,
  auditSubject,
  type BusUser,
  ColonnadeError,
  startCall,
  TRACE_ID_ANNOTATION,
} from '@colonnade/contracts';
import { getCurrentTraceId, withSpan } from '@colonnade/service-kit/spans';
import type { PolicyEvaluator } from '../policy/evaluate.ts';
import type { AuditDecision, AuditLevel } from '../policy/types.ts';
import { sendUntilStored } from './backlog.ts';
import { type AuditBatch, type Batcher, createBatcher } from './batcher.ts';
import { buildEvent, encodeEvent, formatMicroTime } from './build-event.ts';
import { type AuditOutcome, type AuditRequest, toAuditAttributes } from './request.ts';
import { type AuditTelemetry, noopAuditTelemetry } from './telemetry.ts';

/**
 * Records the stages of one request. If the policy requires a record, each call waits for the stream to acknowledge it.
 */
export type AuditSpan = {
  auditID: string;
  /** @throws ColonnadeError `bus_unavailable`: the record was not stored, so the action must not proceed */
  received(): Promise<void>;
  /** @throws ColonnadeError `bus_unavailable`: the record was not stored, so the result must be withheld */
  complete(outcome: AuditOutcome): Promise<void>;
  /**
   * Like complete, but for actions that happen thousands of times a second. It sends larger messages, which the metrics
   * count as batches.
   * @throws ColonnadeError `bus_unavailable`: the record was not stored, so the result must be withheld
   */
  completeBatched(outcome: AuditOutcome): Promise<void>;
  /**
   * Like completeBatched, but retries until the stream has the record. Every attempt uses the same message ID, so a
   * lost acknowledgement does not create a duplicate, whereas calling completeBatched again would.
   * @throws ColonnadeError if the error is not retryable
   */
  completeUntilStored(outcome: AuditOutcome): Promise<void>;
};

/** The part of an auditor that only records actions. */
export type Auditor = { begin(request: AuditRequest): AuditSpan };

/** A span with all the stages of an HTTP request. */
export type HttpAuditSpan = AuditSpan & {
  level: AuditLevel;
  /**
   * Records the start of a long-running response.
   * @throws ColonnadeError `bus_unavailable`
   */
  started(outcome: AuditOutcome): Promise<void>;
  /**
   * Called instead of `complete` when the error handler has failed too.
   * @throws ColonnadeError `bus_unavailable`
   */
  panicked(outcome: AuditOutcome): Promise<void>;
  /** Encodes one stage's record for sending by other means. Returns undefined if the policy omits it. */
  encode(stage: AuditStage, outcome?: AuditOutcome): Uint8Array | undefined;
  /**
   * Returns the unacknowledged message that carried a stage's record, or undefined if the record was never sent. The
   * stream may have stored the message anyway, so a retry must resend the same one.
   */
  getAttemptedBatch(stage: AuditStage): AuditBatch | undefined;
};

export type AuditRecorder = {
  begin(request: AuditRequest): HttpAuditSpan;
  /** Whether the policy wants no record of this publish of events, provided that it succeeds. */
  shouldDropPublish(request: AuditRequest): boolean;
  /** @throws ColonnadeError `bus_unavailable` */
  publishBatch(batch: AuditBatch, options?: { isRetry: boolean }): Promise<void>;
};

export type AuditorOptions = {
  bus: Pick<Bus, 'publishDurable'> & Partial<Pick<Bus, 'isConnected'>>;
  /** The service on whose subject the records are published. */
  service: BusUser;
  /** By default, everything is recorded at Metadata. */
  policy?: PolicyEvaluator;
  telemetry?: AuditTelemetry;
};

/**
 * The bus resends a message after two seconds without an acknowledgement. This budget leaves time for that retry, and
 * for the error to reach a caller with a five-second timeout.
 */
const PUBLISH_BUDGET_MS = 3000;
/**
 * The longest that a record waits behind an unacknowledged message, so that a request can still be refused before its
 * deadline.
 */
const STAGE_WAIT_MS = 100;
/** Records larger than this are sent on their own, so that a stream without room for one can still accept the rest. */
const STAGE_BYTES = 128 * 1024;
const UNTIL_STORED_LINGER_MS = 25;
/** Matches the concurrency of crypto-kms's record queue, so that no record has to wait for the timer. */
const UNTIL_STORED_FLUSH_COUNT = 32;
const DEFAULT_POLICY: PolicyEvaluator = {
  evaluate: () => ({ level: 'Metadata', omitStages: [], omitManagedFields: false }),
};

/** Builds audit.k8s.io/v1 events and stores them in the AUDIT stream, on one service's subject. */
export function createAuditor(options: AuditorOptions): AuditRecorder {
  const { service, policy = DEFAULT_POLICY, telemetry = noopAuditTelemetry } = options;
  const subject = auditSubject(service);
  const publish = async (
    msgId: string,
    payload: Uint8Array,
    { allowDuplicate = false, onSend = () => {} } = {},
  ) => {
    // Fail fast, because otherwise every request would wait for the publish to time out.
    if (options.bus.isConnected?.() === false) {
      throw new ColonnadeError('bus_unavailable', 'not connected to NATS: audit records cannot be stored');
    }
    onSend();
    const call = startCall(PUBLISH_BUDGET_MS);
    await options.bus.publishDurable({ subject, msgId, payload, allowDuplicate }, call);
  };
  const publishBatch = async (batch: AuditBatch, { isRetry } = { isRetry: false }) => {
    const startMs = performance.now();
    try {
      await publish(batch.msgId, batch.payload, { allowDuplicate: isRetry });
    } catch (error) {
      telemetry.failed({ stage: 'batch', error });
      throw error;
    }
    telemetry.storedInBatch({ count: batch.count, ms: performance.now() - startMs });
  };
  // Send one batch at a time. The server syncs them sequentially anyway, and records that queue up meanwhile share the
  // next batch.
  const batcher = createBatcher({ send: (batch) => publishBatch(batch), maxInFlight: 1, coalesce: true });
  // These records can wait for a fuller batch because no caller is blocked on them. Each message costs one disk write
  // on the server and another in the log.
  const retryingBatcher = createBatcher({
    send: (batch) => sendUntilStored({ publishBatch }, batch),
    lingerMs: UNTIL_STORED_LINGER_MS,
    flushCount: UNTIL_STORED_FLUSH_COUNT,
  });
  const batchByRecord = new WeakMap<Uint8Array, AuditBatch>();
  const createStageBatcher = (): Batcher =>
    createBatcher({
      send: (batch, events) =>
        publish(batch.msgId, batch.payload, {
          onSend() {
            for (const event of events) batchByRecord.set(event, batch);
          },
        }),
      maxInFlight: 1,
      maxWaitMs: STAGE_WAIT_MS,
      maxBytes: STAGE_BYTES,
      coalesce: true,
    });
  // Batch requests and responses separately. A failed batch of responses is resent, and that must not store a
  // RequestReceived record for a request that was refused.
  const requestBatcher = createStageBatcher();
  const responseBatcher = createStageBatcher();
  const deps = { requestBatcher, responseBatcher, batchByRecord, batcher, retryingBatcher, telemetry };
  return {
    begin: (request) => createSpan(withTraceId(request), evaluateWithFloor(policy, request), deps),
    shouldDropPublish: (request) =>
      policy.evaluate({ ...toAuditAttributes(request), subresource: 'publish' }).dropsPublishes === true,
    publishBatch,
  };
}

function withTraceId(request: AuditRequest): AuditRequest {
  const traceId = getCurrentTraceId();
  if (traceId === undefined) return request;
  return { ...request, annotations: { [TRACE_ID_ANNOTATION]: traceId, ...request.annotations } };
}

function withAuditSpan({ auditID, stage }: AuditEvent, store: () => Promise<void>): Promise<void> {
  const attributes = { 'colonnade.audit.id': auditID, 'colonnade.audit.stage': stage };
  return withSpan('audit record', { kind: 'producer', attributes }, store);
}

type SpanDeps = {
  requestBatcher: Batcher;
  responseBatcher: Batcher;
  /** Maps each record sent by `requestBatcher` or `responseBatcher` to the message that carried it. */
  batchByRecord: WeakMap<Uint8Array, AuditBatch>;
  batcher: Batcher;
  retryingBatcher: Batcher;
  telemetry: AuditTelemetry;
};

function createSpan(request: AuditRequest, decision: AuditDecision, deps: SpanDeps): HttpAuditSpan {
  const { requestBatcher, responseBatcher, batchByRecord, batcher, retryingBatcher, telemetry } = deps;
  const auditID = request.auditID ?? randomUUID();
  const receivedAt = formatMicroTime(request.receivedAtMs);
  const { level } = decision;
  const attemptedBatches = new Map<AuditStage, AuditBatch | undefined>();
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
      await withAuditSpan(event, () => {
        bytes = encodeEvent(event);
        return (stage === 'RequestReceived' ? requestBatcher : responseBatcher).add(bytes);
      });
    } catch (error) {
      attemptedBatches.set(stage, bytes && batchByRecord.get(bytes));
      telemetry.failed({ stage, error });
      throw error;
    }
    telemetry.stored({ stage, level, ms: performance.now() - startMs });
  };
  const storeBatched = async (targetBatcher: Batcher, outcome: AuditOutcome) => {
    const event = build('ResponseComplete', outcome);
    if (event !== undefined) await withAuditSpan(event, () => targetBatcher.add(encodeEvent(event)));
  };
  return {
    auditID,
    level,
    received: () => store('RequestReceived'),
    started: (outcome) => store('ResponseStarted', outcome),
    complete: (outcome) => store('ResponseComplete', outcome),
    completeBatched: (outcome) => storeBatched(batcher, outcome),
    completeUntilStored: (outcome) => storeBatched(retryingBatcher, outcome),
    panicked: (outcome) => store('Panic', outcome),
    encode(stage, outcome) {
      const event = build(stage, outcome);
      return event === undefined ? undefined : encodeEvent(event);
    },
    getAttemptedBatch: (stage) => attemptedBatches.get(stage),
  };
}

/** Returns the policy's decision, raised to the floor if the request has one. */
function evaluateWithFloor(policy: PolicyEvaluator, request: AuditRequest): AuditDecision {
  const decision = policy.evaluate(toAuditAttributes(request));
  if (request.floor === false) return decision;
  return { ...decision, level: decision.level === 'None' ? 'Metadata' : decision.level, omitStages: [] };
}
