import { parentPort, workerData } from 'node:worker_threads';
import { toColonnadeError } from '@colonnade/contracts/basics';
import { parseValue, stringifyOrdered, type Value } from '@colonnade/value';
import { findNewViolations, type ValidationCases } from './new-violations.ts';
import type { RunningPatternBuffer } from './pattern-watch.ts';
import type { SchemaJob, SchemaReply, SchemaResult } from './schema-thread.ts';
import { rejectIfUnreliable } from './unreliable-schemas.ts';
import { compileSchema, type SchemaValidator } from './validator.ts';
import { applyDefaults } from './with-defaults.ts';

/** The worker thread that runs users' schemas and patterns. `schema-thread.ts` terminates it if one takes too long. */

parentPort?.on('message', (job: SchemaJob) => {
  parentPort?.postMessage(buildReply(job));
});

function buildReply(job: SchemaJob): SchemaReply {
  try {
    return { ok: true, answer: runJob(job) };
  } catch (error) {
    const { code, message, field } = toColonnadeError(error);
    return { ok: false, code, message, field };
  }
}

function runJob(job: SchemaJob): SchemaResult {
  if (job.kind === 'batch') return runBatch(job.jobs);
  if (job.kind === 'faults')
    return { faults: getCachedValidator(job.schema).findViolations(parseDeepValue(job.instance)) };
  if (job.kind === 'cases') return runCases(job);
  const validator = compileSchema(parseDeepValue(job.schema), workerData as RunningPatternBuffer);
  if (job.kind === 'check') {
    rejectIfUnreliable(validator.index);
    return { faults: [] };
  }
  const savedDefaults = new Map(job.saved.map(([name, text]) => [name, parseDeepValue(text)]));
  const { schema, ...rest } = applyDefaults(validator, savedDefaults);
  return { ...rest, schema: stringifyOrdered(schema) };
}

const BATCH_MS = 100;

/** Stops early if the jobs are slow, because the whole batch has only one job's time limit. */
function runBatch(jobs: readonly SchemaJob[]): SchemaResult {
  const deadlineMs = performance.now() + BATCH_MS;
  const answers: SchemaResult[] = [];
  for (const job of jobs) if (performance.now() < deadlineMs) answers.push(runJob(job));
  return { answers };
}

function runCases({ schema, former, cases }: ValidationCases): SchemaResult {
  const validator = getReliableValidator(schema);
  return {
    cases: cases.map((validationCase) =>
      findNewViolations(validator, () => getReliableValidator(former), validationCase),
    ),
  };
}

const reliableValidators = new WeakSet<SchemaValidator>();

function getReliableValidator(text: string): SchemaValidator {
  const validator = getCachedValidator(text);
  if (!reliableValidators.has(validator)) rejectIfUnreliable(validator.index);
  reliableValidators.add(validator);
  return validator;
}

/** Caches validators, because the same schemas recur for each event and each page of minions. */
const validatorCache = new Map<string, SchemaValidator>();
const MAX_CACHED_VALIDATORS = 256;
/** Enough for sixteen maximum-size schemas. Their compiled code must fit in the thread's memory. */
const MAX_CACHED_CHARS = 2 * 1024 * 1024;
let cachedChars = 0;

function getCachedValidator(text: string): SchemaValidator {
  const cached = validatorCache.get(text);
  if (cached !== undefined) return cached;
  const validator = compileSchema(parseDeepValue(text), workerData as RunningPatternBuffer);
  validatorCache.set(text, validator);
  cachedChars += text.length;
  for (const oldest of validatorCache.keys()) {
    if (validatorCache.size <= MAX_CACHED_VALIDATORS && cachedChars <= MAX_CACHED_CHARS) break;
    validatorCache.delete(oldest);
    cachedChars -= oldest.length;
  }
  return validator;
}

/**
 * Allows extra depth: a stored schema may exceed the current limits, and one with copies may be deeper than the
 * original.
 */
function parseDeepValue(text: string): Value {
  return parseValue(text, { maxDepth: 512 });
}
