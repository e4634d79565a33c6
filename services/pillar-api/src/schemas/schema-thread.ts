import { Worker } from 'node:worker_threads';
import { ColonnadeError, type ErrorCode } from '@colonnade/contracts';
import type { ValidationCases } from './new-violations.ts';
import {
  createRunningPatternBuffer,
  type RunningPatternBuffer,
  readRunningPattern,
} from './pattern-watch.ts';
import type { SchemaViolation } from './validator.ts';
import type { SkippedDefault } from './with-defaults.ts';

/** A request to the thread in `worker.ts`. Values are passed as JSON text. */
export type SchemaJob =
  | { kind: 'check'; schema: string }
  | { kind: 'faults'; schema: string; instance: string }
  | { kind: 'batch'; jobs: readonly SchemaJob[] }
  | ({ kind: 'cases' } & ValidationCases)
  | { kind: 'put'; schema: string; saved: [string, string][] };
export type SchemaResult =
  | { faults: readonly SchemaViolation[] }
  | { answers: readonly SchemaResult[] }
  | { cases: readonly (readonly SchemaViolation[])[] }
  | { schema: string; applied: string[]; leftOut: SkippedDefault[] };
export type SchemaReply =
  | { ok: true; answer: SchemaResult }
  | { ok: false; code: ErrorCode; message: string; field: string | undefined };

export type SchemaThread = {
  /**
   * Runs one job at a time.
   * @throws SchemaRefusal if the thread rejected the job; it can still take more
   * @throws SchemaLimitError if the schema exceeded the time or memory limit, so the thread must be ended
   * @throws ColonnadeError `unavailable` if the thread fails to start
   */
  run(job: SchemaJob): Promise<SchemaResult>;
  terminate(): Promise<unknown>;
};

export class SchemaRefusal extends ColonnadeError {}
export class SchemaLimitError extends ColonnadeError {}

/** A new thread gets extra time to load the validator. */
const START_LIMIT_MS = 10_000;
const MEMORY_MB = 128;
/**
 * On a busy machine, a job's time limit can stretch by up to this factor. The result is still shorter than the queue's
 * wait limit.
 */
const MAX_TIMEOUT_FACTOR = 4;

/** @param limitMs the time limit for one job */
export function startSchemaThread(limitMs: number): SchemaThread {
  const patternBuffer = createRunningPatternBuffer();
  const worker = new Worker(new URL('./worker.ts', import.meta.url), {
    workerData: patternBuffer,
    resourceLimits: { maxOldGenerationSizeMb: MEMORY_MB },
  });
  worker.unref();
  worker.on('error', () => undefined);
  // The first check compiles the meta-schema, which takes longer than most schemas.
  const warmUpJob: SchemaJob = { kind: 'check', schema: '{"type":"object"}' };
  const online = runJob(worker, warmUpJob, START_LIMIT_MS, patternBuffer).catch((error: unknown) => {
    throw new ColonnadeError('unavailable', 'schemas cannot be checked right now', { cause: error });
  });
  online.catch(() => undefined);
  return {
    async run(job) {
      await online;
      return await runJob(worker, job, limitMs, patternBuffer);
    },
    terminate: () => worker.terminate(),
  };
}

function runJob(
  worker: Worker,
  job: SchemaJob,
  limitMs: number,
  patternBuffer: RunningPatternBuffer,
): Promise<SchemaResult> {
  const done = Promise.withResolvers<SchemaResult>();
  const fail = (reason: string) =>
    done.reject(new SchemaLimitError('unprocessable', `schema: ${reason}`, { field: 'schema' }));
  const onMessage = (reply: SchemaReply) => {
    if (reply.ok) return done.resolve(reply.answer);
    const { code, message, field } = reply;
    done.reject(new SchemaRefusal(code, message, field === undefined ? {} : { field }));
  };
  const onExit = () => fail('it needs more memory than is allowed');
  const onTimeout = () => {
    const pattern = readRunningPattern(patternBuffer);
    const subject = pattern === undefined ? 'it' : `the pattern ${JSON.stringify(pattern)}`;
    fail(`${subject} takes longer to check than the limit of ${limitMs} ms`);
  };
  const cancelTimeout = setCpuTimeout(limitMs, onTimeout);
  worker.once('message', onMessage).once('exit', onExit);
  worker.postMessage(job);
  return done.promise.finally(() => {
    cancelTimeout();
    worker.off('message', onMessage).off('exit', onExit);
  });
}

/**
 * Calls `onTimeout` after `limitMs`, not counting time when this process was not scheduled.
 * @returns a function that cancels the timer
 */
function setCpuTimeout(limitMs: number, onTimeout: () => void): () => void {
  const start = process.cpuUsage();
  const deadlineMs = performance.now() + MAX_TIMEOUT_FACTOR * limitMs;
  const checkElapsed = () => {
    const { user, system } = process.cpuUsage(start);
    const remainingMs = Math.min(limitMs - (user + system) / 1000, deadlineMs - performance.now());
    if (remainingMs > 0) timer = setTimeout(checkElapsed, remainingMs);
    // Let a pending reply be read first, because the delay may have been in the main thread.
    else setImmediate(onTimeout);
  };
  let timer = setTimeout(checkElapsed, limitMs);
  return () => clearTimeout(timer);
}
