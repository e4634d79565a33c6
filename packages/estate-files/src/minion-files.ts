import { type BulkRecord, ColonnadeError, decodeTree, zBulkRecord } from '@colonnade/contracts';
import { fromPlain, type Value, type ValueObject } from '@colonnade/value';
import { plainOf, readKey, sealScalars } from '@colonnade/value/outline';
import { fitsGlob } from './globs.ts';
import type { Converted, Note, Problem } from './problem.ts';
import { hasKeys, readSls } from './read-sls.ts';

const SUFFIX = /\.(?:yaml|yml|sls)$/iu;

/**
 * One file for each minion, named after it: a mapping of its pillars. The minions are registered with this master, which
 * is made when it is not there yet.
 * @param options `secrets`: globs of the names of pillars that are to be sealed
 */
export function recordsFromMinionFiles(
  files: ReadonlyMap<string, string>,
  { master, secrets = [] }: { master: string; secrets?: readonly string[] },
): Converted {
  const records: BulkRecord[] = [{ kind: 'master', id: master }];
  const problems: Problem[] = [];
  const notes: Note[] = [];
  const sealed = new Set<string>();
  const seen = new Map<string, string>();
  for (const file of [...files.keys()].sort()) {
    const pillars = readSls(file, files.get(file) ?? '', notes, secrets);
    if (Array.isArray(pillars)) {
      problems.push(...pillars);
      continue;
    }
    const id = file.slice(file.lastIndexOf('/') + 1).replace(SUFFIX, '');
    const twin = seen.get(id);
    if (twin !== undefined) problems.push({ file, reason: `is for the same minion as ${twin}` });
    seen.set(id, file);
    add(records, problems, file, { kind: 'minion', master, id });
    addPillars(records, problems, file, { tgt_type: 'minion', master, minion_id: id }, pillars, {
      secrets,
      sealed,
      notes,
    });
  }
  return { records, problems, notes, sealed };
}

export type Target =
  | { tgt_type: 'root' }
  | { tgt_type: 'minion'; master: string; minion_id: string }
  | { tgt_type: 'collection'; collection_id: string };

/** A record for each key of an outline. @param options `sealed`: gets the globs that fit */
export function addPillars(
  records: BulkRecord[],
  problems: Problem[],
  file: string,
  target: Target,
  pillars: ValueObject,
  { secrets, sealed, notes }: { secrets: readonly string[]; sealed: Set<string>; notes: Note[] },
): void {
  for (const key of Object.keys(pillars).sort()) {
    const [name, outline] = [readKey(key), pillars[key] as Value];
    if (typeof name !== 'string') {
      problems.push({ file, reason: `the name ${name} is a number, and a pillar's name is text: quote it` });
      continue;
    }
    const globs = secrets.filter((glob) => fitsGlob(glob, name));
    for (const glob of globs) sealed.add(glob);
    const [record, value, isSecret] = [
      { kind: 'pillar', ...target, name },
      plainOf(outline),
      globs.length > 0,
    ];
    if (value !== undefined) {
      add(records, problems, file, isSecret ? { ...record, is_secret: true } : record, { value });
      continue;
    }
    if (isSecret && hasKeys(outline)) {
      const reason = `warning: each field of ${JSON.stringify(name)} is encrypted by itself, and its keys stay readable`;
      notes.push({ file, reason });
    }
    add(records, problems, file, record, { outline: isSecret ? sealScalars(outline) : outline });
  }
}

/** Checked as the import will check it, so that what is wrong is told with the file it is from. */
function add(
  records: BulkRecord[],
  problems: Problem[],
  file: string,
  record: object,
  content?: ValueObject,
): void {
  const tree = Object.assign(fromPlain(record) as ValueObject, content);
  try {
    records.push(decodeTree(zBulkRecord, tree));
  } catch (thrown) {
    if (!(thrown instanceof ColonnadeError)) throw thrown;
    problems.push({ file, reason: thrown.message });
  }
}
