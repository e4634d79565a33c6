import { type BulkRecord, ColonnadeError, decodeTree, matchesGlob, zBulkRecord } from '@colonnade/contracts';
import { fromPlain, type Value, type ValueObject } from '@colonnade/value';
import { decodeOutlineKey, markScalarsSecret, outlineToValue } from '@colonnade/value/outline';
import type { ConversionResult, FileProblem, FileWarning } from './problem.ts';
import { isPlainMapping, readSls } from './read-sls.ts';

const SUFFIX = /\.(?:yaml|yml|sls)$/iu;

/**
 * Converts files that are each named after a minion and contain a mapping of its pillars. The minions are registered
 * with `master`, which is created if it doesn't exist.
 * @param options `secrets` lists globs for the names of pillars to encrypt
 */
export function convertMinionFiles(
  files: ReadonlyMap<string, string>,
  { master, secrets = [] }: { master: string; secrets?: readonly string[] },
): ConversionResult {
  const records: BulkRecord[] = [{ kind: 'master', id: master }];
  const problems: FileProblem[] = [];
  const notes: FileWarning[] = [];
  const matchedSecretGlobs = new Set<string>();
  const seen = new Map<string, string>();
  for (const file of [...files.keys()].sort()) {
    const pillars = readSls(file, files.get(file) ?? '', notes, secrets);
    if (Array.isArray(pillars)) {
      problems.push(...pillars);
      continue;
    }
    const id = file.slice(file.lastIndexOf('/') + 1).replace(SUFFIX, '');
    const duplicateFile = seen.get(id);
    if (duplicateFile !== undefined)
      problems.push({ file, reason: `is for the same minion as ${duplicateFile}` });
    seen.set(id, file);
    addRecord(records, problems, file, { kind: 'minion', master, id });
    appendPillarRecords(records, problems, file, { tgt_type: 'minion', master, minion_id: id }, pillars, {
      secrets,
      matchedSecretGlobs,
      notes,
    });
  }
  return { records, problems, notes, matchedSecretGlobs };
}

export type PillarTarget =
  | { tgt_type: 'root' }
  | { tgt_type: 'minion'; master: string; minion_id: string }
  | { tgt_type: 'collection'; collection_id: string };

/**
 * Adds one record for each key of `pillars`.
 * @param options `matchedSecretGlobs` collects the globs that matched
 */
export function appendPillarRecords(
  records: BulkRecord[],
  problems: FileProblem[],
  file: string,
  target: PillarTarget,
  pillars: ValueObject,
  {
    secrets,
    matchedSecretGlobs,
    notes,
  }: { secrets: readonly string[]; matchedSecretGlobs: Set<string>; notes: FileWarning[] },
): void {
  for (const key of Object.keys(pillars).sort()) {
    const name = decodeOutlineKey(key);
    const outline = pillars[key] as Value;
    if (typeof name !== 'string') {
      problems.push({ file, reason: `the pillar name ${name} is a number; put it in quotes` });
      continue;
    }
    const globs = secrets.filter((glob) => matchesGlob(glob, name));
    for (const glob of globs) matchedSecretGlobs.add(glob);
    const record = { kind: 'pillar', ...target, name };
    const value = outlineToValue(outline);
    const isSecret = globs.length > 0;
    if (value !== undefined) {
      addRecord(records, problems, file, isSecret ? { ...record, is_secret: true } : record, { value });
      continue;
    }
    if (isSecret && isPlainMapping(outline)) {
      const reason = `warning: each field of ${JSON.stringify(name)} is encrypted separately, so its keys stay readable`;
      notes.push({ file, reason });
    }
    addRecord(records, problems, file, record, { outline: isSecret ? markScalarsSecret(outline) : outline });
  }
}

/** Validates the record as the import will, so that an error can name the file it came from. */
function addRecord(
  records: BulkRecord[],
  problems: FileProblem[],
  file: string,
  record: object,
  content?: ValueObject,
): void {
  const tree = Object.assign(fromPlain(record) as ValueObject, content);
  try {
    records.push(decodeTree(zBulkRecord, tree));
  } catch (error) {
    if (!(error instanceof ColonnadeError)) throw error;
    problems.push({ file, reason: error.message });
  }
}
