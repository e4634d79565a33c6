import type { ReportProgress } from './tools.ts';

/** Reports when the work starts, every ten seconds while it runs, and when it has succeeded. */
export async function withProgress(
  text: string,
  report: ReportProgress,
  work: () => Promise<unknown>,
): Promise<void> {
  const start = performance.now();
  const formatElapsedSeconds = () => ((performance.now() - start) / 1000).toFixed(1);
  report(`${text} ...`);
  using _timer = setInterval(() => report(`${text} ... ${formatElapsedSeconds()} s`), 10_000);
  await work();
  report(`${text}: done in ${formatElapsedSeconds()} s`);
}
