import { mkdirSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import path from 'node:path';
import { LIMITS } from '@colonnade/contracts';
import { decodeTextFile } from '@colonnade/contracts/text-file';
import {
  classifyEstateFile,
  type FileProblem,
  INHERITED_FOLDER,
  SETTINGS_FILE,
} from '@colonnade/estate-files';
import { countProgress, createProgress } from '@colonnade/service-kit/progress';
import { replaceFileSync } from '@colonnade/service-kit/replace-file';
import { createFileErrorHandler, usageErrorWithoutHelp } from '../errors.ts';
import { listCommittedFiles, readCommittedFiles } from '../git.ts';
import { toEstateGitFolder } from './git.ts';

// Reads an estate folder from disk or from a commit. The files are small, so reading them sequentially is fastest.

/** File contents by relative path. `problems` lists the files that cannot be read as text. */
export type FolderTexts = { texts: Map<string, string>; problems: FileProblem[] };

/** The first line of each file that `pull` writes in inherited/. */
export const INHERITED_HEADER =
  '# "colonnade pull" writes this file for "colonnade render". Editing it changes nothing in Colonnade.';

const MAX_FILE_BYTES = 16 * 1024 * 1024;
const LINK_REASON = 'a link or a submodule, whose content git does not store; copy the files here instead';

/**
 * Whether a directory entry could affect a plan. Links and submodules can, because they may point to a folder of files.
 */
function canAffectPlan(file: string, isRegularFile: boolean): boolean {
  const isRead = (candidate: string) => classifyEstateFile(candidate).kind !== 'ignored';
  return isRead(file) || (!isRegularFile && classifyEstateFile(`${file}/a.yaml`).kind === 'scope');
}

export function isInInheritedFolder(file: string): boolean {
  return file.startsWith(`${INHERITED_FOLDER}/`);
}

/** Skips the inherited files. Any other file in their folder is misplaced, and ignoring it could delete its pillars. */
function addText({ texts, problems }: FolderTexts, file: string, size: number, read: () => Buffer): void {
  if (size > MAX_FILE_BYTES)
    return void problems.push({ file, reason: `it is larger than ${MAX_FILE_BYTES} bytes; split it` });
  const bytes = read();
  try {
    const text = decodeTextFile(bytes, 'it');
    if (!isInInheritedFolder(file) || !text.startsWith(INHERITED_HEADER)) texts.set(file, text);
  } catch (error) {
    problems.push({ file, reason: (error as Error).message });
  }
}

/**
 * Treats a missing folder as empty.
 * @throws ColonnadeError `misconfigured`
 */
export function readWorkingTree(folder: string): FolderTexts {
  const contents: FolderTexts = { texts: new Map(), problems: [] };
  let entryCount = 0;
  using progress = createProgress();
  const walk = (subfolder: string) => {
    for (const entry of readdirSync(path.join(folder, subfolder), { withFileTypes: true })) {
      const file = path.posix.join(subfolder, entry.name);
      const fullPath = path.join(folder, file);
      entryCount += 1;
      progress.update(`Read ${contents.texts.size} files`);
      if (entryCount > 2 * LIMITS.importRecords)
        throw usageErrorWithoutHelp(`${folder} has too many files to be an estate folder`);
      if (entry.name.startsWith('.')) continue;
      if (entry.isDirectory()) walk(file);
      else if (!canAffectPlan(file, entry.isFile())) continue;
      else if (entry.isFile()) addText(contents, file, statSync(fullPath).size, () => readFileSync(fullPath));
      else contents.problems.push({ file, reason: LINK_REASON });
    }
  };
  withFileErrors(folder, 'cannot be read', () => statSync(folder, { throwIfNoEntry: false }) && walk(''));
  return contents;
}

/** @throws ColonnadeError `misconfigured` */
export async function readFolderAtCommit(folder: string, commit: string): Promise<FolderTexts> {
  const gitFolder = toEstateGitFolder(folder);
  const entries = (await listCommittedFiles(gitFolder, commit)).filter((entry) =>
    canAffectPlan(entry.path, entry.isRegularFile),
  );
  const files = entries.filter(({ isRegularFile }) => isRegularFile);
  const problems = entries
    .filter(({ isRegularFile }) => !isRegularFile)
    .map((entry) => ({ file: entry.path, reason: LINK_REASON }));
  const contents: FolderTexts = { texts: new Map(), problems };
  for (const [i, bytes] of (await readCommittedFiles(gitFolder, files)).entries())
    addText(contents, files[i]?.path ?? '', bytes.length, () => bytes);
  return contents;
}

/**
 * Replaces each file atomically. estate.yaml is written last, so an interrupted pull never claims to be more current
 * than it is.
 * @param texts the new contents by path; undefined deletes the file
 * @throws ColonnadeError `misconfigured`
 */
export function writeFolderTexts(folder: string, texts: ReadonlyMap<string, string | undefined>): void {
  const isLast = ([file]: [string, unknown]) => Number(file === SETTINGS_FILE);
  const ordered = [...texts].sort((a, b) => isLast(a) - isLast(b));
  for (const [file, text] of countProgress('Wrote', ordered, 'files')) {
    const fullPath = path.join(folder, file);
    withFileErrors(fullPath, 'cannot be written', () => {
      if (text === undefined) return rmSync(fullPath);
      const draft = path.join(path.dirname(fullPath), `.${path.basename(fullPath)}.part`);
      mkdirSync(path.dirname(fullPath), { recursive: true });
      const mode = statSync(fullPath, { throwIfNoEntry: false })?.mode ?? 0o666;
      // Skip fsync: a pull may write thousands of files, and it can safely be repeated.
      replaceFileSync(fullPath, text, { mode, draft, sync: false });
    });
  }
}

export function withFileErrors(fullPath: string, problem: string, work: () => unknown): void {
  try {
    work();
  } catch (error) {
    const fsError = error as NodeJS.ErrnoException;
    if (fsError.syscall === undefined) throw error;
    createFileErrorHandler(fsError.path ?? fullPath, problem)(fsError);
  }
}
