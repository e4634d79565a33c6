// The folder in which `pull` saves what a team's repository inherits, so that `render` needs no server.
import path from 'node:path';
import type { EstateFileRecord } from '@colonnade/contracts';
import {
  classifyEstateFile,
  computePullFileChanges,
  type EstateFolder,
  INHERITED_FOLDER,
  readEstateFolder,
  SETTINGS_FILE,
} from '@colonnade/estate-files';
import { readWorkingTree } from './folder.ts';

const HEADER =
  '# "colonnade pull" writes this file for "colonnade render". Editing it changes nothing in Colonnade.\n';

/** The paths in the result are relative to the estate's folder. It is empty if nothing is inherited. */
export function readInheritedFolder(folder: string): Pick<EstateFolder, 'records' | 'problems'> {
  const { texts, problems } = readWorkingTree(path.join(folder, INHERITED_FOLDER));
  const files = readEstateFolder(texts);
  const relocate = <T extends { file: string }>(item: T): T => ({
    ...item,
    file: `${INHERITED_FOLDER}/${item.file}`,
  });
  return { records: files.records.map(relocate), problems: [...problems, ...files.problems].map(relocate) };
}

/**
 * Returns the files to write, with undefined for those to delete. Edits are overwritten, because nothing applies them.
 * @param records undefined for a repository that doesn't belong to a team
 */
export function computeInheritedChanges(
  folder: string,
  records: readonly EstateFileRecord[] | undefined,
): Map<string, string | undefined> {
  const { texts } = readWorkingTree(path.join(folder, INHERITED_FOLDER));
  const head = { repository: undefined, seen: 0, drifted: false };
  const desired =
    records && computePullFileChanges(new Map(), readEstateFolder(new Map()), records, head).texts;
  desired?.delete(SETTINGS_FILE);
  const existing = [...texts.keys()].filter((file) => classifyEstateFile(file).kind === 'scope');
  const changes = new Map<string, string | undefined>();
  for (const file of new Set([...existing, ...(desired?.keys() ?? [])])) {
    const text = desired?.has(file) ? HEADER + desired.get(file) : undefined;
    if (text !== texts.get(file)) changes.set(`${INHERITED_FOLDER}/${file}`, text);
  }
  return changes;
}
