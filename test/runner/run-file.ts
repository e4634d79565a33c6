import path from 'node:path';
import { type EventData, run } from 'node:test';
import type { Failure, FileResult, Skip } from './tally.ts';

/**
 * The time limit for a test that does not set its own. A limit on the enclosing `describe` does not apply to its tests.
 * The longest tests take five minutes, and some machines are three times slower.
 */
const testLimitMs = 900_000;
/** A file is stuck if no test starts or ends for longer than any test may take. */
const silenceMs = testLimitMs + 30_000;

const preload = new URL('./preload.ts', import.meta.url).href;

/** Returns a module that sets the seed, because `run()` lacks an `env` option in some versions of Node.js 24. */
const setSeed = (seed: number) => `data:text/javascript,process.env.COLONNADE_TEST_SEED=${Number(seed)}`;

type TestEvent = { name: string; nesting: number };

/** The subset of node:test events that the runner uses. */
type RunEvent =
  | { type: 'test:start'; data: EventData.TestStart }
  | { type: 'test:pass'; data: EventData.TestPass }
  | { type: 'test:fail'; data: EventData.TestFail }
  | { type: 'test:diagnostic'; data: EventData.TestDiagnostic }
  | { type: 'test:stdout'; data: EventData.TestStdout }
  | { type: 'test:stderr'; data: EventData.TestStderr }
  | { type: 'test:summary'; data: EventData.TestSummary };

/**
 * Runs one test file in its own process. Never throws: if the file crashes, hangs, exits early or contains no tests,
 * the result includes a failure that says so.
 * @param seed replaces the seed of the run for this file
 */
export async function runFile(
  root: string,
  file: string,
  stop: AbortSignal,
  seed?: number,
): Promise<FileResult> {
  const absolute = path.join(root, file);
  const collector = createCollector(absolute);
  const start = Date.now();
  const stuck = new AbortController();
  const silence = setTimeout(() => stuck.abort(), silenceMs);
  try {
    const events = run({
      files: [absolute],
      cwd: root,
      isolation: 'process',
      signal: AbortSignal.any([stop, stuck.signal]),
      execArgv: [
        `--test-timeout=${testLimitMs}`,
        '--disable-warning=ExperimentalWarning',
        ...(seed === undefined ? [] : [`--import=${setSeed(seed)}`]),
        `--import=${preload}`,
      ],
    });
    for await (const event of events) {
      silence.refresh();
      collector.take(event);
    }
  } catch (error) {
    collector.fail('the test runner', error);
  } finally {
    clearTimeout(silence);
  }
  if (stuck.signal.aborted) collector.fail('the file', `nothing happened for ${silenceMs / 1000} s`);
  return { file, ...collector.result(), durationMs: Date.now() - start };
}

/** Collects the events of one file into a result. */
function createCollector(file: string) {
  const failures: Failure[] = [];
  const skips: Skip[] = [];
  const names: string[] = [];
  let passed = 0;
  let output = '';
  let ended = false;
  const fullName = ({ name, nesting }: TestEvent) => {
    // node:test reports a failure of the whole file under the file's name.
    if (name === file) return 'the file';
    return [...names.slice(0, nesting), name].join(' > ');
  };
  const take = (event: RunEvent) => {
    switch (event.type) {
      case 'test:start':
        names[event.data.nesting] = event.data.name;
        break;
      case 'test:stdout':
      case 'test:stderr':
        output += event.data.message;
        break;
      case 'test:summary':
        // The file's process sends a summary when it finishes. The runner's own summary names no file.
        if (event.data.file) ended = true;
        break;
      case 'test:diagnostic':
        // A diagnostic may be the only explanation for a failed file, such as an error thrown after its test ended.
        if (event.data.file) output += `${event.data.message}\n`;
        break;
      case 'test:pass':
        takePass(event.data);
        break;
      case 'test:fail':
        // A suite or test that only contains a failed test is not counted again.
        if (failureType(event.data.details.error) === 'subtestsFailed') break;
        failures.push({ name: fullName(event.data), error: event.data.details.error });
        break;
    }
  };
  const takePass = (data: EventData.TestPass) => {
    // A skipped suite reports nothing about its tests, so count the suite itself.
    if (data.name === file || (data.details.type === 'suite' && data.skip === undefined)) return;
    if (data.skip === undefined && data.todo === undefined) passed += 1;
    else skips.push({ name: fullName(data), reason: String(data.skip ?? `to do ${data.todo}`) });
  };
  const result = () => {
    const none = passed + failures.length + skips.length === 0;
    if (failures.length === 0 && (!ended || none)) {
      failures.push({
        name: 'the file',
        error: ended ? 'it holds no test' : 'it ended before its tests did',
      });
    }
    return { passed, failures, skips, ...takeProcessorTime(output) };
  };
  return { take, result, fail: (name: string, error: unknown) => void failures.push({ name, error }) };
}

/** Extracts the CPU time line that `preload.ts` adds to a file's output. */
function takeProcessorTime(text: string): Pick<FileResult, 'output' | 'processorMs'> {
  const line = /processor time: (\d+) ms\n/gu;
  const ms = [...text.matchAll(line)].at(-1)?.[1];
  return { output: text.replace(line, ''), processorMs: ms === undefined ? undefined : Number(ms) };
}

function failureType(error: unknown): unknown {
  return error instanceof Error && 'failureType' in error ? error.failureType : undefined;
}
