import { createHash } from 'node:crypto';
import { ColonnadeError } from '@colonnade/contracts';
import { parseValue, stringifyOrdered, type Value } from '@colonnade/value';
import { createFairQueue } from './fair-queue.ts';
import type { TemplateDefaults } from './match-defaults.ts';
import type { ValidationCases } from './new-violations.ts';
import {
  type SchemaJob,
  SchemaLimitError,
  SchemaRefusal,
  type SchemaResult,
  type SchemaThread,
  startSchemaThread,
} from './schema-thread.ts';
import type { SchemaViolation } from './validator.ts';
import type { SkippedDefault } from './with-defaults.ts';

/**
 * Runs users' JSON Schemas in a thread with time and memory limits, since a pattern or schema may never finish.
 * `caller` is the caller's rate-limit key. Callers take turns, so a busy or slow one delays each of the others by only
 * one turn.
 */
export type SchemaEngine = AsyncDisposable & {
  /**
   * @throws ColonnadeError `unprocessable` (invalid schema, unknown draft, too large or too slow) | `overloaded` |
   * `unavailable`
   */
  check(caller: string, schema: Value): Promise<void>;
  /**
   * Returns an instance's violations, or none if it is valid.
   * @throws ColonnadeError as for `check`
   */
  findViolations(caller: string, schema: Value, instance: Value): Promise<readonly SchemaViolation[]>;
  /**
   * Runs `findNewViolations` on each case. With no cases, it only checks the schema.
   * @throws ColonnadeError as for `check`
   */
  findNewViolations(caller: string, cases: ValidationCases): Promise<readonly (readonly SchemaViolation[])[]>;
  /**
   * See `applyDefaults` in with-defaults.ts.
   * @throws ColonnadeError as for `check`
   */
  applyDefaults(
    caller: string,
    schema: Value,
    savedDefaults: TemplateDefaults,
  ): Promise<{ schema: Value; applied: string[]; leftOut: SkippedDefault[] }>;
};

export type SchemaEngineLimits = {
  /** How long one validation may run. */
  timeLimitMs: number;
  /** How long a validation may wait in the queue. */
  waitLimitMs: number;
  maxWaiting: number;
  maxWaitingPerCaller: number;
  /** How many waiting validations go to the thread together. Each trip takes a whole turn of the event loop. */
  batchSize: number;
};

const DEFAULT_LIMITS: SchemaEngineLimits = {
  timeLimitMs: 1000,
  waitLimitMs: 5000,
  maxWaiting: 64,
  maxWaitingPerCaller: 16,
  batchSize: 1,
};
const MAX_CACHED_FAILURES = 256;
/**
 * How long to remember a validation that exceeded a limit. Entries expire because the machine may just have been busy.
 */
const FAILURE_CACHE_MS = 600_000;

type QueuedJob = {
  caller: string;
  hasTimedOut?: true;
  job: SchemaJob;
  done: PromiseWithResolvers<SchemaResult>;
  timer: NodeJS.Timeout;
};

export function createSchemaEngine(options: Partial<SchemaEngineLimits> = {}): SchemaEngine {
  const { timeLimitMs, waitLimitMs, maxWaiting, maxWaitingPerCaller, batchSize } = {
    ...DEFAULT_LIMITS,
    ...options,
  };
  const queue = createFairQueue<QueuedJob>();
  const limitFailures = createLimitFailureCache();
  let thread: SchemaThread | undefined;
  let isBusy = false;
  let turnsWithoutBatches = 0;

  const execute = async (job: SchemaJob): Promise<SchemaResult> => {
    limitFailures.throwIfCached(job);
    thread ??= startSchemaThread(timeLimitMs);
    try {
      return await thread.run(job);
    } catch (error) {
      // Reuse the thread only if it rejected the schema normally.
      if (!(error instanceof SchemaRefusal)) {
        const { terminate } = thread;
        thread = undefined;
        await terminate();
      }
      if (error instanceof SchemaLimitError) limitFailures.record(job, error);
      throw error;
    }
  };
  const executeSingle = async ({ job, done, timer }: QueuedJob): Promise<void> => {
    clearTimeout(timer);
    turnsWithoutBatches -= 1;
    await execute(job).then(done.resolve, done.reject);
  };
  const executeBatch = async (batch: QueuedJob[]): Promise<void> => {
    // After an error, the jobs run again one by one, and only the one that caused it fails.
    const batchResult = await execute({ kind: 'batch', jobs: batch.map(({ job }) => job) }).catch(
      () => undefined,
    );
    for (const result of batchResult && 'answers' in batchResult ? batchResult.answers : []) {
      const queuedJob = batch.shift();
      clearTimeout(queuedJob?.timer);
      queuedJob?.done.resolve(result);
    }
    for (const queuedJob of batch) if (!queuedJob.hasTimedOut) queue.add(queuedJob.caller, queuedJob);
    turnsWithoutBatches = batch.length > 0 ? batchSize : 0;
  };
  const processNext = async (): Promise<void> => {
    const first = isBusy ? undefined : queue.take();
    if (first === undefined) return;
    isBusy = true;
    const length = turnsWithoutBatches > 0 ? 0 : Math.min(queue.length, batchSize - 1);
    const others = Array.from({ length }).flatMap(() => queue.take() ?? []);
    await (length === 0 ? executeSingle(first) : executeBatch([first, ...others]));
    isBusy = false;
    void processNext();
  };
  const run = async (caller: string, job: SchemaJob): Promise<SchemaResult> => {
    limitFailures.throwIfCached(job);
    if (queue.length >= maxWaiting) throw overloadedError('too many schemas are waiting to be checked');
    if (queue.countQueued(caller) >= maxWaitingPerCaller)
      throw overloadedError('too many of your schemas are waiting to be checked');
    const done = Promise.withResolvers<SchemaResult>();
    const timer = setTimeout(() => {
      queuedJob.hasTimedOut = true;
      queue.remove(caller, queuedJob);
      done.reject(overloadedError(`the schema could not be checked within ${waitLimitMs} ms`));
    }, waitLimitMs);
    const queuedJob: QueuedJob = { caller, job, done, timer };
    queue.add(caller, queuedJob);
    void processNext();
    return await done.promise;
  };
  return { ...createMethods(run), [Symbol.asyncDispose]: async () => void (await thread?.terminate()) };
}

function createMethods(run: (caller: string, job: SchemaJob) => Promise<SchemaResult>) {
  return {
    async check(caller: string, schema: Value) {
      await run(caller, { kind: 'check', schema: stringifyOrdered(schema) });
    },
    async findViolations(caller: string, schema: Value, instance: Value) {
      const job = { schema: stringifyOrdered(schema), instance: stringifyOrdered(instance) };
      const result = await run(caller, { kind: 'faults', ...job });
      return 'faults' in result ? result.faults : [];
    },
    async findNewViolations(caller: string, cases: ValidationCases) {
      const result = await run(caller, { kind: 'cases', ...cases });
      return 'cases' in result ? result.cases : [];
    },
    async applyDefaults(caller: string, schema: Value, savedDefaults: TemplateDefaults) {
      const texts = [...savedDefaults].map(([name, value]): [string, string] => [
        name,
        stringifyOrdered(value),
      ]);
      const result = await run(caller, { kind: 'put', schema: stringifyOrdered(schema), saved: texts });
      if (!('schema' in result)) throw new ColonnadeError('internal', 'the schema thread returned no schema');
      return { ...result, schema: parseValue(result.schema, { maxDepth: 512 }) };
    },
  };
}

/**
 * Remembers validations that exceeded a limit, so that they are not run again. It stores only digests, since the values
 * may be secret. A digest covers both schema and values, because the schema may be fine with other values.
 */
function createLimitFailureCache() {
  const failures = new Map<string, { refusal: SchemaLimitError; untilMs: number }>();
  return {
    throwIfCached(job: SchemaJob): void {
      if (failures.size === 0) return;
      const key = hashJob(job);
      const failure = failures.get(key);
      if (failure === undefined) return;
      if (failure.untilMs > performance.now()) throw failure.refusal;
      failures.delete(key);
    },
    record(job: SchemaJob, refusal: SchemaLimitError): void {
      const [oldest] = failures.keys();
      if (failures.size >= MAX_CACHED_FAILURES && oldest !== undefined) failures.delete(oldest);
      failures.set(hashJob(job), { refusal, untilMs: performance.now() + FAILURE_CACHE_MS });
    },
  };
}

function hashJob(job: SchemaJob): string {
  return createHash('sha256').update(JSON.stringify(job)).digest('base64');
}

function overloadedError(reason: string): ColonnadeError {
  return new ColonnadeError('overloaded', `${reason}: try again`);
}
