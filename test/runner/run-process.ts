import { addAbortListener } from 'node:events';
import path from 'node:path';
import { type EventData, run } from 'node:test';
import { createResultCollector, isOwnFailure, type TestEvent } from './collector.ts';
import { extractRunnerNotes, type RunnerNote } from './notes.ts';
import type { FileResult } from './tally.ts';

/**
 * The time limit for a test that does not set its own. A limit on the enclosing `describe` does not apply to its tests.
 * The longest tests take five minutes, and some machines are three times slower.
 */
const TEST_TIMEOUT_MS = 900_000;
/** A file is stuck if it says nothing for longer than any test may take. */
const IDLE_TIMEOUT_MS = TEST_TIMEOUT_MS + 30_000;

/** If another test has failed too, this diagnostic is the only sign of an error thrown after its test ended. */
const LATE_ERROR = /^Error: .* generated asynchronous activity after the test ended/su;

const PRELOAD = new URL('./preload.ts', import.meta.url).href;
const SHARED_PROCESS = path.join(import.meta.dirname, 'shared-process.ts');

/** The subset of node:test events that the runner uses. */
type RunEvent =
  | TestEvent
  | { type: 'test:diagnostic'; data: EventData.TestDiagnostic }
  | { type: 'test:stdout' | 'test:stderr'; data: EventData.TestStdout }
  | { type: 'test:summary'; data: EventData.TestSummary };

export type ProcessOptions = {
  root: string;
  stop: AbortSignal;
  /** The process is killed if one file takes longer than this. */
  fileTimeoutMs: number;
  /** Replaces the seed of the run. */
  seed?: number | undefined;
};

export type ProcessOutcome = {
  /** One for each file, even if it never started. */
  results: FileResult[];
  /** The number of files that a shared process finished. */
  filesEnded: number;
  /** Why the process failed as a whole, if it crashed, hung or exited early. */
  failure: unknown;
};

/** Runs test files in one process. Never throws. */
export async function runProcess(files: readonly string[], options: ProcessOptions): Promise<ProcessOutcome> {
  const { root, stop, fileTimeoutMs, seed } = options;
  const isShared = files.length > 1;
  const entry = isShared ? SHARED_PROCESS : path.join(root, files[0] as string);
  const watcher = watchProcess(entry, files, () => fileTimer.refresh());
  const controller = new AbortController();
  const abort = (reason: string) => {
    watcher.kill(reason);
    controller.abort();
  };
  using fileTimer = setTimeout(
    abort,
    fileTimeoutMs,
    `it was stopped because it hadn't ended after ${fileTimeoutMs / 1000} s`,
  );
  using idleTimer = setTimeout(
    abort,
    IDLE_TIMEOUT_MS,
    `it was stopped because nothing happened for ${IDLE_TIMEOUT_MS / 1000} s`,
  );
  using _interruption = addAbortListener(stop, () => abort('it was interrupted'));
  try {
    const events = run({
      files: [entry],
      argv: isShared ? files : [],
      cwd: root,
      ...(seed !== undefined && { env: { ...process.env, COLONNADE_TEST_SEED: String(seed) } }),
      isolation: 'process',
      signal: controller.signal,
      execArgv: [
        `--test-timeout=${TEST_TIMEOUT_MS}`,
        '--disable-warning=ExperimentalWarning',
        `--import=${PRELOAD}`,
      ],
    });
    for await (const event of events) {
      idleTimer.refresh();
      watcher.handleEvent(event);
    }
  } catch (error) {
    abort(`the test runner failed: ${String(error)}`);
  }
  return watcher.getOutcome();
}

/** Divides the events, output and time of a process among its files. */
function watchProcess(entry: string, files: readonly string[], onFileEnd: () => void) {
  const fileStates = files.map((file) => ({
    file,
    tests: createResultCollector(file),
    output: '',
    durationMs: 0,
    processorMs: 0,
  }));
  const getRunningFile = () =>
    fileStates[Math.min(filesEnded, fileStates.length - 1)] as (typeof fileStates)[number];
  let filesEnded = 0;
  // Events and notes come through different pipes, so each keeps track of its own file.
  let reportingFile = getRunningFile();
  let pid: number | undefined;
  let checkpoint = { atMs: performance.now(), processorMs: 0 };
  let failure: unknown;
  let hasSummary = false;

  const recordElapsed = (processorMs = checkpoint.processorMs) => {
    const atMs = performance.now();
    getRunningFile().durationMs += atMs - checkpoint.atMs;
    getRunningFile().processorMs += processorMs - checkpoint.processorMs;
    checkpoint = { atMs, processorMs };
  };
  const handleNote = (note: RunnerNote) => {
    pid ??= note.pid;
    // A test may start a child with the same preload.
    if (note.pid !== pid) return;
    recordElapsed(note.processorMs);
    if (note.filesEnded === undefined) return;
    filesEnded = note.filesEnded;
    onFileEnd();
  };
  const handleTestEvent = (event: TestEvent) => {
    const { name, nesting } = event.data;
    // node:test reports on the process as a whole under the name of its entry point.
    if (name === entry) {
      if (event.type === 'test:fail' && isOwnFailure(event.data)) failure ??= event.data.details.error;
      return;
    }
    if (nesting === 0) reportingFile = fileStates.find(({ file }) => file === name) ?? reportingFile;
    reportingFile.tests.record(event);
  };
  const handleDiagnostic = ({ file, message }: EventData.TestDiagnostic) => {
    if (file) reportingFile.output += `${message}\n`;
    if (LATE_ERROR.test(message)) failure ??= message;
  };
  return {
    handleEvent(event: RunEvent): void {
      switch (event.type) {
        case 'test:stdout':
        case 'test:stderr': {
          const { notes, text } = extractRunnerNotes(event.data.message);
          (event.type === 'test:stdout' ? reportingFile : getRunningFile()).output += text;
          for (const note of notes) handleNote(note);
          break;
        }
        case 'test:summary':
          // The process sends a summary when it finishes. The runner's own summary names no file.
          if (event.data.file) hasSummary = true;
          break;
        case 'test:diagnostic':
          handleDiagnostic(event.data);
          break;
        case 'test:dequeue':
        case 'test:start':
        case 'test:pass':
        case 'test:fail':
          handleTestEvent(event);
      }
    },
    /** Uses SIGKILL, because a test may handle SIGTERM. Servers and namespaces go away with the process. */
    kill(reason: string): void {
      const last = getRunningFile().tests.getLastTest();
      failure ??= last === undefined ? reason : `${reason}. The last test that it reported was "${last}"`;
      try {
        if (pid !== undefined) process.kill(pid, 'SIGKILL');
      } catch {
        // It has already exited, and only a child holds its pipes open.
      }
    },
    getOutcome(): ProcessOutcome {
      recordElapsed();
      const results = fileStates.map(({ tests, processorMs, ...rest }) => ({
        ...rest,
        ...tests.getResult(),
        processorMs: checkpoint.processorMs === 0 ? undefined : processorMs,
      }));
      const isComplete = hasSummary && (files.length === 1 || filesEnded === files.length);
      return {
        results,
        filesEnded,
        failure: failure ?? (isComplete ? undefined : 'it ended before its tests did'),
      };
    },
  };
}
