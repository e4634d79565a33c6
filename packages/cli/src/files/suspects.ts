import { type FileRecord, MERGE_OPTIONS } from '@colonnade/contracts';
import { matchesGlob, type Settings } from '@colonnade/estate-files';
import { writeReference } from '@colonnade/value/outline';
import { suspectedPaths } from '../host/likely-secrets.ts';

/**
 * The keys whose plain values are refused, unchanged since 0.3. Other suspicious values only get a warning, because
 * existing estates and files may contain them.
 */
const REFUSED_KEY = /passw|passphrase|secret|token|(?:^|[^a-z]|api|private)(?:key|pass|pwd)$/iu;

/** Finds the paths of plain values that look like secrets, unless `not_secret` lists the path or one of its parents. */
export function findSuspects(
  record: FileRecord,
  settings: Settings | undefined,
): { refused: string[]; doubted: string[] } {
  // The keys of the merge options are the names of other pillars, such as `app_secrets`.
  if (record.kind !== 'pillar' || record.name === MERGE_OPTIONS) return { refused: [], doubted: [] };
  const listed = settings?.not_secret ?? [];
  const isListed = (path: string) => listed.some((glob) => glob === path || matchesGlob(glob, path));
  const refused = new Set<string>();
  const doubted = new Set<string>();
  for (const steps of suspectedPaths(record.name, record.form)) {
    const keys = [record.name, ...steps];
    const paths = keys.map((_, length) => writeReference(record.name, steps.slice(0, length)));
    if (paths.some(isListed)) continue;
    const telling = paths[keys.findIndex((key) => REFUSED_KEY.test(String(key)))];
    if (telling === undefined) doubted.add(writeReference(record.name, steps));
    else refused.add(telling);
  }
  return { refused: [...refused], doubted: [...doubted] };
}

/** The warning for a path that looks like a secret but is not refused. */
export function describeDoubt(path: string): string {
  return `${path} looks like a secret but is not encrypted. Seal it with "colonnade pillar seal", or list its path under not_secret`;
}
