import { existsSync, readdirSync } from 'node:fs';
import path from 'node:path';
import { Readable } from 'node:stream';
import {
  BULK_MEDIA_TYPES,
  ColonnadeError,
  decodeTree,
  encodeOrdered,
  type FilesHeader,
  LIMITS,
  type Plan,
  toTolerantSchema,
  zEstateFileRecord,
  zPlan,
} from '@colonnade/contracts';
import { type EstateFolder, readEstateFolder, SETTINGS_FILE } from '@colonnade/estate-files';
import { countProgress, createProgress } from '@colonnade/service-kit/progress';
import { parsePath } from '@colonnade/value/outline';
import { usageErrorWithoutHelp } from '../errors.ts';
import type { Session } from '../session.ts';
import { runInterruptibly } from '../terminal/interruptible.ts';
import type { FolderTexts } from './folder.ts';
import { isAncestor, readHead } from './git.ts';
import { filterRelevantNotes } from './notes.ts';
import type { PlanWithFileLocations } from './plan-view.ts';
import { withExportedNotSecretPaths } from './suspected-secrets.ts';

/** A folder's files after all the checks that can run without a server. */
export type CheckedEstateFolder = EstateFolder & { folder: string };

const MAX_PROBLEMS_SHOWN = 100;
const LINES_PER_CHUNK = 500;

/**
 * @param label how messages refer to the folder, possibly with a commit
 * @throws ColonnadeError `misconfigured` if the folder doesn't contain an estate
 */
export async function checkEstateFolder(
  folder: string,
  { texts, problems }: FolderTexts,
  signal: AbortSignal,
  label = folder,
): Promise<CheckedEstateFolder> {
  if (!texts.has(SETTINGS_FILE) && !problems.some(({ file }) => file === SETTINGS_FILE)) {
    const inner = findEstateInside(folder);
    const advice =
      inner === undefined
        ? `"colonnade pull ${folder}" writes the files of an estate`
        : `did you mean ${inner}?`;
    throw usageErrorWithoutHelp(`${label} has no ${SETTINGS_FILE}; ${advice}`);
  }
  const files = await runInterruptibly(
    readEstateFolder(countProgress('Parsed', [...texts], 'files')),
    signal,
  );
  // A failed checkout or a mistyped command can leave only estate.yaml, and max_deletions wouldn't stop a small estate
  // from being wiped.
  if (texts.size === 1 && problems.length === 0)
    throw usageErrorWithoutHelp(
      `${label} has no files besides ${SETTINGS_FILE}; restore the files, or write one with "pillars: {}"`,
    );
  const allProblems = [...problems, ...files.problems];
  if (allProblems.length === 0 && files.records.length >= LIMITS.importRecords)
    throw usageErrorWithoutHelp(
      `${label} has ${files.records.length} records, but a plan must have fewer than ${LIMITS.importRecords}`,
    );
  const records = files.records.map(({ record }) => record);
  return {
    ...files,
    settings: withExportedNotSecretPaths(files.settings, records),
    folder,
    problems: allProblems,
  };
}

function findEstateInside(folder: string): string | undefined {
  return (existsSync(folder) ? readdirSync(folder) : [])
    .map((name) => path.join(folder, name))
    .find((inner) => existsSync(path.join(inner, SETTINGS_FILE)));
}

/** Presents the errors in invalid files as a plan, without contacting the server. */
export function buildInvalidFilesPlan({ folder, problems }: CheckedEstateFolder): PlanWithFileLocations {
  return {
    problems: problems.slice(0, MAX_PROBLEMS_SHOWN).map(({ file, line, reason }) => ({
      code: 'invalid',
      file: path.join(folder, file),
      line,
      detail: reason,
    })),
    problems_more: Math.max(0, problems.length - MAX_PROBLEMS_SHOWN),
  };
}

/** Returns the repository's last applied commit, or undefined if there is none or the files have no repository. */
export async function fetchAppliedCommit(
  session: Session,
  { settings }: CheckedEstateFolder,
): Promise<string | undefined> {
  const id = settings?.repository;
  return id === undefined
    ? undefined
    : (await session.api().call('GET /repositories/:id', { params: { id } })).applied?.commit;
}

/**
 * Checks that HEAD descends from the applied commit, because applying it would otherwise undo that commit.
 * @param afterOption the commit given with --after
 * @throws ColonnadeError `precondition_failed` | `misconfigured`
 */
export async function requireHeadDescendsFrom(
  folder: string,
  appliedCommit: string | undefined,
  afterOption: string | undefined,
): Promise<void> {
  const staleError = (reason: string) => new ColonnadeError('precondition_failed', reason);
  if (afterOption !== undefined) {
    if (afterOption.length >= 7 && appliedCommit?.startsWith(afterOption)) return;
    throw staleError(`--after must name the applied commit, which is ${appliedCommit ?? 'none yet'}`);
  }
  if (appliedCommit === undefined) return;
  const descends = await isAncestor(folder, appliedCommit, (await readHead(folder)).commit);
  if (descends === true) return;
  const reason =
    descends === undefined
      ? `this clone does not have the applied commit ${appliedCommit}; fetch the full history`
      : `HEAD does not descend from the applied commit ${appliedCommit}, so it would undo that commit; merge or rebase first`;
  throw staleError(`${reason}. If history was rewritten, pass that commit with --after`);
}

/** Sends the files for a plan or an apply, and maps each problem back to its file and line. */
export async function planOrApplyFiles(
  session: Session,
  files: CheckedEstateFolder,
  { check, ...commits }: Pick<FilesHeader, 'commit' | 'after'> & { check?: boolean },
  apply?: { confirm: string | undefined },
): Promise<PlanWithFileLocations & Plan> {
  using progress = createProgress();
  progress.update(`${apply === undefined ? 'comparing' : 'applying'} ${files.records.length} records`);
  const body = Readable.toWeb(
    Readable.from(encodeRecordLines(files, commits), { objectMode: false }),
  ) as ReadableStream<Uint8Array>;
  const request = { body, headers: { 'content-type': BULK_MEDIA_TYPES.json } };
  const response = await (apply === undefined
    ? session.api().upload('POST /estate-files/plan', { ...request, query: check ? { check: 'true' } : {} })
    : session.api().upload('POST /estate-files/apply', { ...request, query: apply }));
  const plan = decodeTree(toTolerantSchema(zPlan), response);
  const problems = plan.problems.map(({ line, ...problem }, i) => {
    const field = parsePath(plan.outcome?.problem_fields?.[i] ?? '');
    // Line numbers start at 1, and line 1 is the head record.
    const source = line === undefined ? undefined : files.records[line - 2];
    return source === undefined
      ? problem
      : { ...problem, file: path.join(files.folder, source.file), line: source.findLine(field) };
  });
  const notes = filterRelevantNotes(files, plan).map(
    ({ file, line, reason }) => `${path.join(files.folder, file)}:${line}: ${reason}`,
  );
  return { ...plan, problems, notes: [...plan.notes, ...notes.slice(0, MAX_PROBLEMS_SHOWN)] };
}

function* encodeRecordLines(
  { settings = {}, records }: CheckedEstateFolder,
  commits: Pick<FilesHeader, 'commit' | 'after'>,
): Generator<Buffer> {
  const { repository, seen = 0, max_deletions, drop_generated, not_secret, moved } = settings;
  const head = {
    kind: 'head',
    records: records.length,
    repository,
    seen,
    max_deletions,
    drop_generated: drop_generated ?? [],
    not_secret: not_secret ?? [],
    moved: moved?.length ? moved : undefined,
    ...commits,
  } as const;
  const allRecords = [head, ...records.map(({ record }) => record)];
  for (let offset = 0; offset < allRecords.length; offset += LINES_PER_CHUNK)
    yield Buffer.from(
      allRecords
        .slice(offset, offset + LINES_PER_CHUNK)
        .map((record) => `${encodeOrdered(zEstateFileRecord, record)}\n`)
        .join(''),
    );
}
