// A process works from what it loaded at startup, so a lost file would go unnoticed until the next start.
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import type { ServiceVitals } from '@colonnade/contracts';
import { isReplacedFile } from '@colonnade/contracts/basics';
import { startJob } from '../jobs/job.ts';
import type { Logger } from '../telemetry.ts';

export type NeededFile = {
  path: string;
  /** Completes a sentence about the file, such as "is missing", if a restart could not use it. */
  findProblem(): string | undefined;
  /** Recreates the missing file from what the process still holds. */
  writeBack(): Promise<void>;
};

type NeededFileSource = () => readonly NeededFile[];

const CHECK_INTERVAL_MS = 10_000;
/** A problem must last this long, because deployments remove and rewrite files just before a restart. */
const CONFIRM_MS = 2000;
const MAX_LISTED = 10;

// Like the signal that restores the files, these belong to the whole process.
const sources = new Set<NeededFileSource>();
let lostFiles: { path: string; fault: string }[] = [];

/** Adds files to the regular check, which `runService` runs. If two sources list a path, the first one counts. */
export function registerNeededFiles(source: NeededFileSource): Disposable {
  sources.add(source);
  return { [Symbol.dispose]: () => void sources.delete(source) };
}

export function listLostFiles(): ServiceVitals['lost_files'] {
  if (lostFiles.length === 0) return undefined;
  // A replaced file changes the advice, so it must not be cut off.
  const files = lostFiles.toSorted((a, b) => Number(isReplacedFile(b)) - Number(isReplacedFile(a)));
  return { pid: process.pid, count: files.length, files: files.slice(0, MAX_LISTED) };
}

/** Checks the files regularly. Only SIGUSR2 writes them back, because someone may have deleted a key on purpose. */
export function watchNeededFiles(
  logger: Pick<Logger, 'warn' | 'error'>,
  unwatchedPaths: readonly string[] = [],
): AsyncDisposable {
  const unwatched = new Set(unwatchedPaths.map((path) => resolve(path)));
  // The first check takes the copies, so it must not wait for the job.
  let suspects = findUnusableFiles(unwatched);
  let failures = new Map<string, string>();
  let isRestoreRequested = false;
  const job = startJob({
    everyMs: CHECK_INTERVAL_MS,
    waitsFirst: true,
    async run() {
      if (isRestoreRequested) {
        isRestoreRequested = false;
        failures = await writeBackMissing(findUnusableFiles(unwatched), logger);
      }
      const previousPaths = new Set(suspects.map(({ path }) => path));
      const reportedCount = lostFiles.length;
      suspects = findUnusableFiles(unwatched);
      if (suspects.length === 0) failures.clear();
      lostFiles = suspects
        .filter(({ path }) => previousPaths.has(path))
        .map(({ path, fault }) => ({ path, fault: failures.get(path) ?? fault }));
      if (lostFiles.length > reportedCount)
        logger.error(
          { ...listLostFiles() },
          lostFiles.some(isReplacedFile)
            ? 'files were replaced: restart only if those on disk are the real ones'
            : 'do not restart: files are lost. SIGUSR2 writes missing ones back',
        );
      return suspects.length > 0 ? { pauseMs: CONFIRM_MS } : undefined;
    },
    logFailure: (err) => logger.error({ err }, 'the files that a restart needs could not be checked'),
  });
  const requestRestore = () => {
    isRestoreRequested = true;
    job.wake();
  };
  process.on('SIGUSR2', requestRestore);
  return {
    async [Symbol.asyncDispose]() {
      await job.stop();
      process.off('SIGUSR2', requestRestore);
      lostFiles = [];
    },
  };
}

/** An unwatched file is never read, so no copy of it is kept or written back. */
function findUnusableFiles(unwatched: ReadonlySet<string>): (NeededFile & { fault: string })[] {
  const files = new Map<string, NeededFile>();
  for (const source of sources)
    for (const file of source()) if (!files.has(file.path)) files.set(file.path, file);
  return [...files.values()].flatMap((file) => {
    if (unwatched.has(resolve(file.path))) return [];
    const fault = file.findProblem();
    return fault === undefined ? [] : { ...file, fault };
  });
}

/** @returns the failure of each file that could not be written */
async function writeBackMissing(
  files: readonly NeededFile[],
  logger: Pick<Logger, 'warn'>,
): Promise<Map<string, string>> {
  const failures = new Map<string, string>();
  for (const { path, writeBack } of files) {
    if (existsSync(path)) continue;
    try {
      await writeBack();
      logger.warn({ file: path }, 'a lost file was written back');
    } catch (err) {
      logger.warn({ file: path, err }, 'a lost file could not be written back');
      failures.set(path, `could not be written back (${(err as Error).message})`);
    }
  }
  return failures;
}
