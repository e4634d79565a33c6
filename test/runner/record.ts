import process from 'node:process';
import type { ReportProgress } from '@colonnade/embedded/servers';
import { digestChanges, readCodeRevision } from './checkout.ts';
import type { Suite } from './options.ts';
import { getSuite, type RecordedResult, saveResult } from './results.ts';
import type { FileResult } from './tally.ts';

export type ResultRecorder = (result: FileResult, seed: number) => Promise<void>;

/** With one of these in NODE_OPTIONS, node:test leaves tests out without reporting them as skipped. */
const FILTER_FLAG = /--test[-_](?:name[-_]pattern|skip[-_]pattern|only|rerun[-_]failures)/u;

/** Returns a function that saves a finished file's result. If results would be misleading, says why and saves none. */
export async function startRecording(
  root: string,
  suite: Suite,
  report: ReportProgress,
): Promise<ResultRecorder | undefined> {
  const filter = FILTER_FLAG.exec(process.env.NODE_OPTIONS ?? '');
  if (filter)
    return void report(`no results are recorded, because ${filter[0]} in NODE_OPTIONS leaves tests out`);
  if (suite !== 'soak' && process.env.COLONNADE_TEST_SOAK === '1')
    return void report(
      'no results are recorded, because COLONNADE_TEST_SOAK is set. Use npm run test:soak instead.',
    );
  const revision = await readCodeRevision(root).catch(() => undefined);
  if (!revision)
    return void report('no results are recorded, because git cannot name the commit of this folder');
  if (revision.uncommitted)
    report('the checkout has uncommitted changes, so these results will not count for a release');
  // One at a time, so that this process never waits for its own lock.
  let lastSave = Promise.resolve();
  const save = async (result: FileResult, seed: number) => {
    const changes = await digestChanges(root, revision.commit);
    // A run that began on other code has loaded parts of both, so its result matches neither.
    if (changes !== revision.uncommitted)
      report(`the checkout changed during the run, so ${result.file} must run again`);
    await saveResult(root, {
      file: result.file,
      suite: getSuite(result.file, suite),
      at: new Date().toISOString(),
      outcome: classifyOutcome(result),
      ...revision,
      uncommitted: changes === revision.uncommitted ? changes : 'changed during the run',
      seed,
      seconds: toSeconds(result.durationMs),
      cpuSeconds: result.processorMs === undefined ? undefined : toSeconds(result.processorMs),
    });
  };
  return (result, seed) => {
    lastSave = lastSave.then(() => save(result, seed));
    return lastSave;
  };
}

function classifyOutcome({ failures, skips }: FileResult): RecordedResult['outcome'] {
  if (failures.length > 0) return 'failed';
  return skips.length > 0 ? 'skipped' : 'passed';
}

const toSeconds = (ms: number) => Math.round(ms / 100) / 10;
