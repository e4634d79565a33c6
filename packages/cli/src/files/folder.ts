import { mkdirSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import path from 'node:path';
import { LIMITS } from '@colonnade/contracts';
import { type Problem, placeOfFile, SETTINGS_FILE } from '@colonnade/estate-files';
import { replaceFileSync } from '@colonnade/service-kit/replace-file';
import { isUtf16 } from '@colonnade/value';
import { refusal, refuseFile } from '../errors.ts';
import { listCommitted, readCommitted } from './git.ts';

// Reads an estate folder from disk or from a commit. The files are small, so reading them sequentially is fastest.

/** File contents by relative path. `problems` lists the files that cannot be read as text. */
export type FolderTexts = { texts: Map<string, string>; problems: Problem[] };

const FILE_BYTES = 16 * 1024 * 1024;
const LINK = 'a link or a submodule, whose content git does not store; copy the files here instead';
const UTF8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/**
 * Whether a directory entry could affect a plan. Links and submodules can, because they may point to a folder of files.
 */
function matters(file: string, isPlain: boolean): boolean {
  const isRead = (one: string) => placeOfFile(one).kind !== 'ignored';
  return isRead(file) || (!isPlain && placeOfFile(`${file}/a.yaml`).kind === 'scope');
}

function addText({ texts, problems }: FolderTexts, file: string, size: number, read: () => Buffer): void {
  if (size > FILE_BYTES)
    return void problems.push({ file, reason: `it is larger than ${FILE_BYTES} bytes; split it` });
  const bytes = read();
  try {
    texts.set(file, UTF8.decode(bytes));
  } catch {
    problems.push({ file, reason: `it is ${isUtf16(bytes) ? 'UTF-16' : 'not UTF-8'}; save it as UTF-8` });
  }
}

/**
 * Treats a missing folder as empty.
 * @throws ColonnadeError `misconfigured`
 */
export function readWorkingTree(folder: string): FolderTexts {
  const found: FolderTexts = { texts: new Map(), problems: [] };
  let entries = 0;
  const walk = (inside: string) => {
    for (const entry of readdirSync(path.join(folder, inside), { withFileTypes: true })) {
      const file = path.posix.join(inside, entry.name);
      const place = path.join(folder, file);
      entries += 1;
      if (entries > 2 * LIMITS.importRecords)
        throw refusal(`${folder} has too many files to be an estate folder`);
      if (entry.name.startsWith('.')) continue;
      if (entry.isDirectory()) walk(file);
      else if (!matters(file, entry.isFile())) continue;
      else if (entry.isFile()) addText(found, file, statSync(place).size, () => readFileSync(place));
      else found.problems.push({ file, reason: LINK });
    }
  };
  asFileWork(folder, 'cannot be read', () => statSync(folder, { throwIfNoEntry: false }) && walk(''));
  return found;
}

/** @throws ColonnadeError `misconfigured` */
export async function readCommit(folder: string, commit: string): Promise<FolderTexts> {
  const entries = (await listCommitted(folder, commit)).filter((one) => matters(one.path, one.isPlain));
  const files = entries.filter(({ isPlain }) => isPlain);
  const problems = entries.filter(({ isPlain }) => !isPlain).map((one) => ({ file: one.path, reason: LINK }));
  const found: FolderTexts = { texts: new Map(), problems };
  for (const [i, bytes] of (await readCommitted(folder, files)).entries())
    addText(found, files[i]?.path ?? '', bytes.length, () => bytes);
  return found;
}

/**
 * Replaces each file atomically. estate.yaml is written last, so an interrupted pull never claims to be more current
 * than it is.
 * @param texts the new contents by path; undefined deletes the file
 * @throws ColonnadeError `misconfigured`
 */
export function writeTexts(folder: string, texts: ReadonlyMap<string, string | undefined>): void {
  const isLast = ([file]: [string, unknown]) => Number(file === SETTINGS_FILE);
  for (const [file, text] of [...texts].sort((a, b) => isLast(a) - isLast(b))) {
    const place = path.join(folder, file);
    asFileWork(place, 'cannot be written', () => {
      if (text === undefined) return rmSync(place);
      const draft = path.join(path.dirname(place), `.${path.basename(place)}.part`);
      mkdirSync(path.dirname(place), { recursive: true });
      const mode = statSync(place, { throwIfNoEntry: false })?.mode ?? 0o666;
      // Skip fsync: a pull may write thousands of files, and it can safely be repeated.
      replaceFileSync(place, text, { mode, draft, sync: false });
    });
  }
}

function asFileWork(place: string, what: string, work: () => unknown): void {
  try {
    work();
  } catch (thrown) {
    const fault = thrown as NodeJS.ErrnoException;
    if (fault.syscall === undefined) throw thrown;
    refuseFile(fault.path ?? place, what)(fault);
  }
}
