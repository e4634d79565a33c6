import { parentPort, workerData } from 'node:worker_threads';
import { toColonnadeError } from '@colonnade/contracts/basics';
import { orderedText, parseValue, type Value } from '@colonnade/value';
import { type Cases, findNewFaults } from './new-faults.ts';
import type { PatternNote } from './pattern-watch.ts';
import type { SchemaAnswer, SchemaJob, SchemaReply } from './schema-thread.ts';
import { refuseUnreliable } from './unreliable.ts';
import { openSchema, type Validator } from './validator.ts';
import { putDefaults } from './with-defaults.ts';

/** The worker thread that runs users' schemas and patterns. `schema-thread.ts` terminates it if one takes too long. */

parentPort?.on('message', (job: SchemaJob) => {
  parentPort?.postMessage(reply(job));
});

function reply(job: SchemaJob): SchemaReply {
  try {
    return { ok: true, answer: run(job) };
  } catch (thrown) {
    const { code, message, field } = toColonnadeError(thrown);
    return { ok: false, code, message, field };
  }
}

function run(job: SchemaJob): SchemaAnswer {
  if (job.kind === 'batch') return runBatch(job.jobs);
  if (job.kind === 'faults') return { faults: openKept(job.schema).faultsOf(read(job.instance)) };
  if (job.kind === 'cases') return runCases(job);
  const validator = openSchema(read(job.schema), workerData as PatternNote);
  if (job.kind === 'check') {
    refuseUnreliable(validator.index);
    return { faults: [] };
  }
  const saved = new Map(job.saved.map(([name, text]) => [name, read(text)]));
  const { schema, ...rest } = putDefaults(validator, saved);
  return { ...rest, schema: orderedText(schema) };
}

const BATCH_MS = 100;

/** Stops early if the jobs are slow, because the whole batch has only one job's time limit. */
function runBatch(jobs: readonly SchemaJob[]): SchemaAnswer {
  const endMs = performance.now() + BATCH_MS;
  const answers: SchemaAnswer[] = [];
  for (const job of jobs) if (performance.now() < endMs) answers.push(run(job));
  return { answers };
}

function runCases({ schema, former, cases }: Cases): SchemaAnswer {
  const now = openReliable(schema);
  return { cases: cases.map((one) => findNewFaults(now, () => openReliable(former), one)) };
}

const reliable = new WeakSet<Validator>();

function openReliable(text: string): Validator {
  const validator = openKept(text);
  if (!reliable.has(validator)) refuseUnreliable(validator.index);
  reliable.add(validator);
  return validator;
}

/** Caches validators, because the same schemas recur for each event and each page of minions. */
const kept = new Map<string, Validator>();
const MOST_KEPT = 256;
/** Enough for sixteen maximum-size schemas. Their compiled code must fit in the thread's memory. */
const MOST_KEPT_CHARS = 2 * 1024 * 1024;
let keptChars = 0;

function openKept(text: string): Validator {
  const known = kept.get(text);
  if (known !== undefined) return known;
  const validator = openSchema(read(text), workerData as PatternNote);
  kept.set(text, validator);
  keptChars += text.length;
  for (const oldest of kept.keys()) {
    if (kept.size <= MOST_KEPT && keptChars <= MOST_KEPT_CHARS) break;
    kept.delete(oldest);
    keptChars -= oldest.length;
  }
  return validator;
}

/**
 * Allows extra depth: a stored schema may exceed the current limits, and one with copies may be deeper than the
 * original.
 */
function read(text: string): Value {
  return parseValue(text, { maxDepth: 512 });
}
