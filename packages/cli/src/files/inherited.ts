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
import { type FolderTexts, readWorkingTree } from './folder.ts';

const HEADER =
  '# "colonnade pull" writes this file for "colonnade render". Editing it changes nothing in Colonnade.\n';

/** The paths in the result are relative to the estate's folder. It is empty if nothing is inherited. */
export function readInheritedFolder(folder: string): Pick<EstateFolder, 'records' | 'problems'> {
  const { texts, problems } = readInheritedTexts(folder);
  const files = readEstateFolder(texts);
  const relocate = <T extends { file: string }>(item: T): T => ({
    ...item,
    file: toEstatePath(item.file),
  });
  return { records: files.records.map(relocate), problems: [...problems, ...files.problems].map(relocate) };
}

/**
 * Returns the files to write, with undefined for those to delete. Edits are overwritten, because nothing applies them.
 * @param records undefined for a repository that doesn't belong to a team
 * @throws ColonnadeError `misconfigured`
 */
export function computeInheritedChanges(
  folder: string,
  records: readonly EstateFileRecord[] | undefined,
): Map<string, string | undefined> {
  const { texts, problems } = readInheritedTexts(folder);
  texts.delete(SETTINGS_FILE);
  const changes = new Map<string, string | undefined>();
  if (records === undefined) {
    for (const [file, text] of texts) if (text.startsWith(HEADER)) changes.set(toEstatePath(file), undefined);
    return changes;
  }
  const head = { repository: undefined, seen: 0, drifted: false };
  const files = readEstateFolder(texts);
  const pulled = files.problems.length > 0 ? undefined : computePullFileChanges(texts, files, records, head);
  // Writing through a link could change files outside the folder.
  if (pulled === undefined || isLinkOrFile(folder) || problems.length + pulled.problems.length > 0)
    throw usageErrorWithoutHelp(
      `${path.join(folder, INHERITED_FOLDER)} has links or invalid files, so nothing was written; delete it, and pull again`,
    );
  pulled.texts.delete(SETTINGS_FILE);
  for (const [file, text] of pulled.texts)
    changes.set(toEstatePath(file), text === undefined || texts.has(file) ? text : HEADER + text);
  return changes;
}

function readInheritedTexts(folder: string): FolderTexts {
  return isLinkOrFile(folder)
    ? { texts: new Map(), problems: [] }
    : readWorkingTree(path.join(folder, INHERITED_FOLDER));
}

function isLinkOrFile(folder: string): boolean {
  const stats = lstatSync(path.join(folder, INHERITED_FOLDER), { throwIfNoEntry: false });
  return stats !== undefined && !stats.isDirectory();
}

function toEstatePath(file: string): string {
  return `${INHERITED_FOLDER}/${file}`;
}
