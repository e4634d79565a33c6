// Carries out a plan. Kept files never change, so this writes new ones and leaves the old ones to their index.
import { isKeptFileIntact, type KeptFile, type LogFileNames, toKeptSegment } from '@colonnade/audit-log';
import {
  type KeptLimits,
  type KeptPlan,
  type Origin,
  type Part,
  type PlannedPart,
  planKeptFiles,
} from './plan.ts';
import { type KeptRecord, type LatestSizes, measureRecord, readRecords, sumSizes } from './records.ts';
import { writeKeptFile } from './write-file.ts';

/** `file` is absent if the records are still in a rotated file. */
export type ReadablePart = Part & { file?: KeptFile; read(): AsyncIterable<KeptRecord> };

export type Rewrite = Omit<KeptPlan<Part>, 'groups'> & { files: KeptFile[] };

export function createRewriter(names: LogFileNames, limits: KeptLimits) {
  /** By file name, so that each file is read for its keys only once. */
  const inspected = new Map<string, LatestSizes | 'damaged'>();

  const toPart = async (file: KeptFile): Promise<ReadablePart> => {
    const latest = inspected.get(file.name) ?? (await inspectFile(names, file));
    inspected.set(file.name, latest);
    const part = { file, origin: file, read: () => readRecords(toKeptSegment(names, file)) };
    if (latest === 'damaged') return { ...part, changeBytes: file.bytes, latest: new Map(), isDamaged: true };
    return { ...part, changeBytes: file.bytes - sumSizes(latest), latest };
  };

  /** Plans again whenever a file that would be rewritten turns out to be damaged. */
  const plan = async (
    files: readonly KeptFile[],
    added: readonly ReadablePart[],
    nowMs: number | undefined,
  ): Promise<KeptPlan<ReadablePart>> => {
    const parts: ReadablePart[] = [];
    for (const file of files) parts.push(await toPart(file));
    const result = planKeptFiles([...parts, ...added], limits, nowMs);
    for (const { part } of result.groups.filter((group) => !findUnchangedFile(group)).flat()) {
      if (part.file === undefined || (await isKeptFileIntact(names, part.file))) continue;
      inspected.set(part.file.name, 'damaged');
      return plan(files, added, nowMs);
    }
    return result;
  };

  return async function rewrite(
    files: readonly KeptFile[],
    added: readonly ReadablePart[],
    nowMs: number | undefined,
    signal: AbortSignal,
  ): Promise<Rewrite> {
    const listed = new Set(files.map(({ name }) => name));
    for (const name of inspected.keys()) if (!listed.has(name)) inspected.delete(name);
    const { groups, ...losses } = await plan(files, added, nowMs);
    const newFiles: KeptFile[] = [];
    for (const group of groups) {
      let file = findUnchangedFile(group);
      if (file === undefined) {
        const written = await writeKeptFile(names, joinOrigins(group), readGroup(group, signal));
        file = written.file;
        inspected.set(file.name, written.latest);
      }
      newFiles.push(file);
    }
    return { ...losses, files: newFiles };
  };
}

async function inspectFile(names: LogFileNames, file: KeptFile): Promise<LatestSizes | 'damaged'> {
  const latest = new Map<string, number>();
  if (file.latest_bytes === 0) return latest;
  if (!(await isKeptFileIntact(names, file))) return 'damaged';
  for await (const { bytes, latestKey } of readRecords(toKeptSegment(names, file)))
    if (latestKey !== undefined) latest.set(latestKey, measureRecord(bytes));
  return latest;
}

function findUnchangedFile([first, ...rest]: readonly PlannedPart<ReadablePart>[]): KeptFile | undefined {
  return rest.length === 0 && first?.dropped.size === 0 ? first.part.file : undefined;
}

function joinOrigins(group: readonly PlannedPart<Part>[]): Origin {
  const origins = group.map(({ part }) => part.origin);
  const { to_seq, end_ms } = origins.at(-1) as Origin;
  return { ...(origins[0] as Origin), to_seq, end_ms };
}

async function* readGroup(group: readonly PlannedPart<ReadablePart>[], signal: AbortSignal) {
  for (const { part, dropped } of group) {
    for await (const kept of part.read()) {
      signal.throwIfAborted();
      if (!dropped.has(kept.latestKey ?? '')) yield kept;
    }
  }
}
