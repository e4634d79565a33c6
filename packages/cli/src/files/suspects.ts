import type { FileRecord } from '@colonnade/contracts';
import { fitsGlob, type Settings } from '@colonnade/estate-files';
import { writeReference } from '@colonnade/value/outline';
import { suspectedPaths } from '../host/likely-secrets.ts';

/** The paths of a pillar's plain values that sound like secrets, unless `not_secret` lists them. */
export function findSuspects(record: FileRecord, settings: Settings | undefined): string[] {
  if (record.kind !== 'pillar') return [];
  const listed = settings?.not_secret ?? [];
  const paths = suspectedPaths(record.name, record.form).map((path) => writeReference(record.name, path));
  return [...new Set(paths)].filter((path) => !listed.some((glob) => glob === path || fitsGlob(glob, path)));
}
