import { copyFile, stat, truncate } from 'node:fs/promises';
import { ignoreMissing } from '@colonnade/service-kit/ignore-missing';
import { type RunningJob, startJob } from '@colonnade/service-kit/jobs';
import type { ReportProgress } from './servers/tools.ts';

/**
 * Moves a log's content to `FILE.1` whenever it reaches the limit. Its writer keeps the file open, so the log is copied
 * and truncated, and a line that arrives between those two steps is lost.
 */
export function startLogRotation(file: string, maxMib: number, report: ReportProgress): RunningJob {
  return startJob({
    everyMs: 10_000,
    async run() {
      const stats = await stat(file).catch(ignoreMissing);
      if (stats === undefined || stats.size < maxMib * 2 ** 20) return;
      await copyFile(file, `${file}.1`);
      await truncate(file);
    },
    logsOnce: true,
    logFailure: (error) => report(`${file} could not be rotated: ${(error as Error).message}`),
  });
}
