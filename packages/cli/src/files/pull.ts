import path from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { ColonnadeError, type EstateFileRecord, formatQuantity, formatShortList } from '@colonnade/contracts';
import {
  computePullFileChanges,
  type EstateFolder,
  type FileProblem,
  finishSteps,
  PARTIAL_ESTATE_MARKER_FILE,
  readEstateFolder,
  SETTINGS_FILE,
  wouldOverwriteEdits,
} from '@colonnade/estate-files';
import { countProgress } from '@colonnade/service-kit/progress';
import { fromPlain, valueToYaml } from '@colonnade/value';
import { defineCommand } from '../command.ts';
import { EXIT, usageErrorWithoutHelp } from '../errors.ts';
import type { Session } from '../session.ts';
import { runInterruptibly, stopIfInterrupted } from '../terminal/interruptible.ts';
import { canAsk, confirm, YES_OPTION } from '../terminal/prompt.ts';
import { downloadEstateRecords } from './download.ts';
import { readFolderAtCommit, readWorkingTree, writeFolderTexts } from './folder.ts';
import { findChangedFiles } from './git.ts';
import { computeInheritedChanges, listInheritedFiles, readInheritedFolder } from './inherited.ts';
import { formatPartialMarker, type PartialMarker, readPartialMarker } from './partial-marker.ts';
import {
  createSuspectInRecordsPredicate,
  describeStoredSuspect,
  findSuspectedSecrets,
  withExportedNotSecretPaths,
} from './suspected-secrets.ts';

const MAX_FILES_LISTED = 20;

export const pullCommand = defineCommand({
  path: 'pull',
  summary: 'write pillars and collections as YAML files for git, or update the files',
  details:
    'Changes only what differs, and preserves comments. The files never contain secrets, only the !secret marker. Without a repository, it writes all scopes; you can then run "plan" on the files, but not "apply". For a team’s repository, it also writes inherited/, which only "render" reads.',
  args: { folder: { help: 'the folder to write to; created if it does not exist' } },
  options: {
    repository: {
      value: 'NAME',
      help: 'only the scopes of this repository (default: the one in estate.yaml)',
    },
    ...YES_OPTION,
  },
  examples: [
    ['pull estate', 'all scopes, or those of the repository in estate/estate.yaml'],
    ['pull estate --repository main', 'the first pull of a repository'],
  ],
  async run(session, { args: { folder }, options }) {
    const { signal } = session;
    const { texts, problems } = readWorkingTree(folder);
    const files = await runInterruptibly(
      readEstateFolder(countProgress('Parsed', [...texts], 'files')),
      signal,
    );
    const refuse = (pullProblems: readonly FileProblem[]) => refusePull(session, folder, pullProblems);
    if (problems.length + files.problems.length > 0) return await refuse([...problems, ...files.problems]);
    const { settings } = files;
    const repository = options.repository ?? settings?.repository;
    if (repository !== (settings?.repository ?? repository))
      throw usageErrorWithoutHelp(
        `${folder} belongs to the repository ${settings?.repository}; pull ${repository} into another folder`,
      );

    const { head, records } = await downloadEstateRecords(session, repository, settings?.seen);
    const stored =
      repository === undefined
        ? undefined
        : await session.api().call('GET /repositories/:id', { params: { id: repository } });
    const inherited =
      stored?.team === undefined
        ? undefined
        : (await downloadEstateRecords(session, repository, undefined, 'true')).records;
    const inheritedFiles = await readInheritedFolder(folder, signal);
    const allFiles = { ...files, records: [...files.records, ...inheritedFiles.records] };
    if (await reportSuspectedSecrets(session, folder, [...records, ...(inherited ?? [])], allFiles))
      return EXIT.refused;
    const pulled = await runInterruptibly(
      computePullFileChanges(texts, files, records, {
        repository,
        seen: head.seen,
        drifted: head.drifted === true,
      }),
      signal,
    );
    if (pulled.problems.length > 0) return await refuse(pulled.problems);
    const replaced = [...pulled.texts.keys()].filter((file) => file !== SETTINGS_FILE && texts.has(file));
    if (files.scopes.size > 0)
      await protectUnappliedEdits(
        folder,
        stored?.applied ?? null,
        { texts, pulled: pulled.texts, hasDrifted: head.drifted === true },
        options.yes,
      );
    const inheritedChanges = await computeInheritedChanges(folder, inherited, signal);
    for (const [file, text] of inheritedChanges) pulled.texts.set(file, text);
    const ownedPart = stored?.owns.every(({ kind }) => kind !== 'all') ? 'scopes' : undefined;
    const part = inherited === undefined ? ownedPart : 'team';
    const marker: PartialMarker | undefined = part && {
      part,
      inherited: listInheritedFiles(folder, inheritedChanges),
    };
    if (!isDeepStrictEqual(marker, readPartialMarker(folder)))
      pulled.texts.set(PARTIAL_ESTATE_MARKER_FILE, marker && formatPartialMarker(marker));
    // Ctrl-C takes effect before the first file is written or after the last, so it never leaves half a pull.
    await stopIfInterrupted(signal);
    writeFolderTexts(folder, pulled.texts);
    if (stored?.applied === null && replaced.length > 0)
      session.out.note(
        `warning: the repository has never been applied, so the pull replaced whatever differed from the estate, including any edits, in ${formatFileList(replaced)}. Check "git diff" before you commit`,
      );
    await printPullSummary(session, folder, pulled.texts, head.seen);
    await stopIfInterrupted(signal);
    return EXIT.ok;
  },
});

async function refusePull(
  { out, json }: Session,
  folder: string,
  problems: readonly FileProblem[],
): Promise<number> {
  if (json)
    await out.json(
      fromPlain({
        problems: problems.map(({ file, line, reason }) => ({ file, line: line ?? null, reason })),
      }),
    );
  for (const { file, line, reason } of problems)
    out.note(`${path.join(folder, file)}${line === undefined ? '' : `:${line}`}: ${reason}`);
  out.note('nothing was written');
  return EXIT.usage;
}

/**
 * Refuses to add likely secrets to the files, because anything committed stays in git's history.
 * @returns whether any were found
 */
async function reportSuspectedSecrets(
  session: Session,
  folder: string,
  records: readonly EstateFileRecord[],
  files: EstateFolder,
) {
  const { out, json } = session;
  const settings = withExportedNotSecretPaths(files.settings, records);
  const isInFiles = createSuspectInRecordsPredicate(files.records.map(({ record }) => record));
  const { refused = [], allowed = [] } = Object.groupBy(
    records.flatMap((record) => findSuspectedSecrets(record, settings)),
    (suspect) => (isInFiles(suspect) ? 'allowed' : 'refused'),
  );
  for (const warning of new Set(allowed.map(describeStoredSuspect))) out.note(`warning: ${warning}`);
  const paths = [...new Set(refused.map((suspect) => suspect.secretKeyPath ?? suspect.path))].sort();
  if (paths.length === 0) return false;
  out.note(
    `Nothing was written, because ${formatQuantity(paths.length, 'plain value looks', 'plain values look')} like a secret.`,
  );
  out.note(
    `Encrypt each secret with "colonnade pillar seal". List the other paths in ${path.join(folder, SETTINGS_FILE)}:`,
  );
  const suggestedSettings = fromPlain({ not_secret: paths });
  await (json ? out.json(suggestedSettings) : out.write(valueToYaml(suggestedSettings)));
  return true;
}

/** The files before and after a pull, and whether the estate has changed by hand since the previous one. */
type PullState = {
  texts: ReadonlyMap<string, string>;
  pulled: ReadonlyMap<string, string | undefined>;
  hasDrifted: boolean;
};

/**
 * Protects edits that haven't been applied yet, which a pull would otherwise overwrite.
 * @throws ColonnadeError `conflict` | `misconfigured`
 */
async function protectUnappliedEdits(
  folder: string,
  applied: { commit: string } | null,
  { texts, pulled, hasDrifted }: PullState,
  yes: boolean,
) {
  const changed = [...pulled.keys()].filter((file) => file !== SETTINGS_FILE);
  if (changed.length === 0) return;
  const edited = await findChangedFiles(folder, applied?.commit ?? 'HEAD');
  if (applied === null) {
    const replaced = changed.filter((file) => texts.has(file));
    const unsaved = edited === undefined ? replaced : [...new Set(replaced).intersection(new Set(edited))];
    if (unsaved.length > 0)
      await confirm(`overwrite ${formatFileList(unsaved)}, which git has no copy of`, yes);
    return;
  }
  if (edited === undefined)
    throw new ColonnadeError(
      'conflict',
      `${folder} is not in a clone that has the applied commit ${applied.commit}; run "git fetch"`,
    );
  const atRisk = [...new Set(changed).intersection(new Set(edited))];
  if (atRisk.length === 0) return;
  const committed = (await readFolderAtCommit(folder, applied.commit)).texts;
  const getVersions = (file: string) => [committed.get(file), texts.get(file), pulled.get(file)] as const;
  const differing = atRisk.filter((file) => wouldOverwriteEdits(file, getVersions(file)));
  if (differing.length === 0) return;
  // Sealing purges the plain value, so only the user can tell whether it came from an earlier pull or from an edit.
  const isPossiblySealed =
    hasDrifted &&
    getSeenClock(committed) !== getSeenClock(texts) &&
    !differing.some((file) => wouldOverwriteEdits(file, getVersions(file), { exceptSealed: true }));
  if (isPossiblySealed && (yes || canAsk()))
    return await confirm(
      `replace plain values in ${formatFileList(differing)} that are now secrets, and lose any edits to them`,
      yes,
    );
  const steps = [
    'git stash --include-untracked    # if you have changes that are not committed',
    `git switch --create drift ${applied.commit}`,
    `colonnade pull ${folder}`,
    `git add ${folder} && git commit --message 'Keep the manual changes'`,
    'git switch - && git merge drift && git branch --delete drift',
    'git stash pop                    # if you had such changes',
  ];
  const reason = `the pull would overwrite changes made to ${formatFileList(differing)} since the last apply, by an edit or an earlier pull. Pull at the applied commit, then merge:`;
  if (isPossiblySealed) steps.push('Or, if you only sealed values that an earlier pull wrote, add --yes.');
  throw new ColonnadeError('conflict', [reason, ...steps].join('\n  '));
}

function getSeenClock(texts: ReadonlyMap<string, string>): number | undefined {
  return finishSteps(readEstateFolder([[SETTINGS_FILE, texts.get(SETTINGS_FILE) ?? '']])).settings?.seen;
}

function formatFileList(files: readonly string[]): string {
  return formatShortList(files, 3);
}

async function printPullSummary(
  { out, json }: Session,
  folder: string,
  texts: ReadonlyMap<string, string | undefined>,
  clock: number,
) {
  const files = [...texts.keys()].sort();
  const written = files.filter((file) => texts.get(file) !== undefined);
  const removed = files.filter((file) => texts.get(file) === undefined);
  if (json) return await out.json(fromPlain({ clock: BigInt(clock), written, removed }));
  if (texts.size === 0) return await out.line('The files match the estate.');
  const rows = [...removed.map((file) => ['removed', file]), ...written.map((file) => ['wrote', file])];
  await out.fields(
    rows.slice(0, MAX_FILES_LISTED).map(([verb = '', file = '']) => [verb, path.join(folder, file)]),
  );
  if (rows.length > MAX_FILES_LISTED)
    await out.line(`and ${formatQuantity(rows.length - MAX_FILES_LISTED, 'more file')}`);
}
