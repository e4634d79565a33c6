// The folder in which `pull` saves what a team's repository inherits, so that `render` needs no server.
import { lstatSync } from 'node:fs';
import path from 'node:path';
import type { EstateFileRecord } from '@colonnade/contracts';
import {
  computePullFileChanges,
  type EstateFolder,
  INHERITED_FOLDER,
  readEstateFolder,
  SETTINGS_FILE,
} from '@colonnade/estate-files';
import { usageErrorWithoutHelp } from '../errors.ts';
import { runInterruptibly } from '../terminal/interruptible.ts';
import { type FolderTexts, INHERITED_HEADER, readWorkingTree } from './folder.ts';

/** The paths in the result are relative to the estate's folder. It is empty if nothing is inherited. */
export async function readInheritedFolder(
  folder: string,
  signal: AbortSignal,
): Promise<Pick<EstateFolder, 'records' | 'problems'>> {
  const { texts, problems } = readInheritedTexts(folder);
  if (texts.size === 0) return { records: [], problems: [] };
  const files = await runInterruptibly(readEstateFolder(texts), signal);
  const relocate = <T extends { file: string }>(item: T): T => ({
    ...item,
    file: toEstatePath(item.file),
  });
  return { records: files.records.map(relocate), problems: [...problems, ...files.problems].map(relocate) };
}

/** Even a team that inherits nothing has a file there. */
export function hasInheritedFiles(folder: string): boolean {
  return readInheritedTexts(folder).texts.size > 0;
}

/**
 * Returns the files to write, with undefined for those to delete. Edits are overwritten, because nothing applies them.
 * @param records undefined for a repository that doesn't belong to a team
 * @throws ColonnadeError `misconfigured`
 */
export async function computeInheritedChanges(
  folder: string,
  records: readonly EstateFileRecord[] | undefined,
  signal: AbortSignal,
): Promise<Map<string, string | undefined>> {
  const { texts, problems } = readInheritedTexts(folder);
  if (records === undefined) return new Map([...texts.keys()].map((file) => [toEstatePath(file), undefined]));
  const head = { repository: undefined, seen: 0, drifted: false };
  const files = await runInterruptibly(readEstateFolder(texts), signal);
  const pulled =
    files.problems.length > 0
      ? undefined
      : await runInterruptibly(computePullFileChanges(texts, files, records, head), signal);
  // Writing through a link could change files outside the folder.
  if (pulled === undefined || isLinkOrFile(folder) || problems.length + pulled.problems.length > 0)
    throw usageErrorWithoutHelp(
      `${path.join(folder, INHERITED_FOLDER)} has links or invalid files, so nothing was written; delete it, and pull again`,
    );
  pulled.texts.delete(SETTINGS_FILE);
  return new Map([...pulled.texts].map(([file, text]) => [toEstatePath(file), text && withHeader(text)]));
}

/** Returns the sorted paths of the inherited files that will exist once `changes` have been written. */
export function listInheritedFiles(
  folder: string,
  changes: ReadonlyMap<string, string | undefined>,
): string[] {
  const files = new Set([...readInheritedTexts(folder).texts.keys()].map(toEstatePath));
  for (const [file, text] of changes) {
    if (text === undefined) files.delete(file);
    else files.add(file);
  }
  return [...files].sort();
}

/** An edit drops the comment above a key that it removes. */
function withHeader(text: string): string {
  return text.startsWith(INHERITED_HEADER) ? text : `${INHERITED_HEADER}\n${text}`;
}

/** Returns only the files that a pull wrote. */
function readInheritedTexts(folder: string): FolderTexts {
  if (isLinkOrFile(folder)) return { texts: new Map(), problems: [] };
  const { texts, problems } = readWorkingTree(path.join(folder, INHERITED_FOLDER));
  return { texts: new Map([...texts].filter(([, text]) => text.startsWith(INHERITED_HEADER))), problems };
}

function isLinkOrFile(folder: string): boolean {
  const stats = lstatSync(path.join(folder, INHERITED_FOLDER), { throwIfNoEntry: false });
  return stats !== undefined && !stats.isDirectory();
}

function toEstatePath(file: string): string {
  return `${INHERITED_FOLDER}/${file}`;
}
