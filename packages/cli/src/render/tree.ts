import { createHash } from 'node:crypto';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmdirSync,
} from 'node:fs';
import { rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { formatQuantity } from '@colonnade/contracts';
import { countProgress } from '@colonnade/service-kit/progress';
import { createFileErrorHandler, usageErrorWithoutHelp } from '../errors.ts';
import { stopIfInterrupted } from '../terminal/interruptible.ts';
import { formatLookupFiles } from './lookup-files.ts';
import type { RenderedLookups } from './lookups.ts';
import { formatNameList } from './merge-failures.ts';
import { createSlsFormatter, type RenderedMinion, TOP_FILE_CONTENT, toSlsName } from './sls.ts';

type Options = {
  signal: AbortSignal;
  note?: (text: string) => void;
  /** Set for a tree with a master's real secrets. `encrypt` turns a file's text into an armored PGP message. */
  secrets?: { master: string; encrypt: (text: string) => Promise<string> };
  /** Called after the last minion. Returns undefined if the estate has no lookup secrets. */
  renderLookups?: () => Promise<RenderedLookups> | undefined;
};

const TOP_FILE_NAME = 'top.sls';
const MINIONS_DIR = 'minions';
const LOOKUPS_DIR = 'colonnade_lookups';
const LOOKUP_DIRS = [LOOKUPS_DIR, `${LOOKUPS_DIR}/modules`, `${LOOKUPS_DIR}/secrets`];
const RENDERED_DIRS = [MINIONS_DIR, ...LOOKUP_DIRS];
const IGNORED_NAMES = new Set(['.DS_Store', '__pycache__']);
/** Lists the files of the last run in the format of `sha256sum`. It is inside `minions`, so both change together. */
const CHECKSUMS_FILE = `${MINIONS_DIR}/.rendered`;
/** Starts the first line of the checksums of an encrypted tree, and is followed by the master's ID. */
const SECRETS_HEADER_PREFIX = '# Encrypted secrets of ';
const DRAFT_PREFIX = '.colonnade-render-';
/** Starting gpg for a file takes much longer than merging it, so several run at once. */
const MAX_PENDING_FILES = 8;

/**
 * Writes a Salt pillar tree, holding a few minions in memory at a time. The files are collected in a draft, which replaces
 * the previous tree only once it is complete. The folder itself stays, because it may be mounted or contain `.git`.
 * @returns the number of minions
 * @throws ColonnadeError `misconfigured` if the folder holds work that must not be replaced, or cannot be written
 */
export async function writePillarTree(
  folder: string,
  minions: Iterable<RenderedMinion> | AsyncIterable<RenderedMinion>,
  options: Options,
): Promise<number> {
  const isNew = !existsSync(folder);
  let draft: string | undefined;
  try {
    if (!isNew) assertNoForeignFiles(folder);
    assertNoOtherSecrets(folder, options.secrets?.master);
    mkdirSync(folder, { recursive: true });
    const abandonedDrafts = readdirSync(folder).filter((name) => name.startsWith(DRAFT_PREFIX));
    draft = mkdtempSync(path.join(folder, DRAFT_PREFIX));
    // If a draft's run is still alive, moving it makes that run fail rather than publish a partly deleted tree.
    for (const name of abandonedDrafts) renameSync(path.join(folder, name), path.join(draft, name));
    const count = await writeDraft(draft, minions, options);
    await stopIfInterrupted(options.signal);
    const newFiles = new Set(listMinionFiles(draft));
    const removedFiles = listMinionFiles(folder).filter((name) => !newFiles.has(name));
    for (const name of [LOOKUPS_DIR, MINIONS_DIR]) {
      if (existsSync(path.join(folder, name)))
        renameSync(path.join(folder, name), path.join(draft, `old-${name}`));
      // Only the lookups are optional. If the minions are missing, another run has taken the draft away.
      if (name === MINIONS_DIR || existsSync(path.join(draft, name)))
        renameSync(path.join(draft, name), path.join(folder, name));
    }
    renameSync(path.join(draft, TOP_FILE_NAME), path.join(folder, TOP_FILE_NAME));
    if (existsSync(path.join(folder, LOOKUPS_DIR)))
      options.note?.(
        `For pillar files that call colonnade.secret, add ${path.resolve(folder, LOOKUPS_DIR)} to Salt's module_dirs.`,
      );
    if (removedFiles.length > 0)
      options.note?.(
        `Removed ${formatQuantity(removedFiles.length, 'minion')} that only the previous tree had: ${formatNameList(removedFiles)}.`,
      );
    return count;
  } catch (error) {
    const fsError = error as NodeJS.ErrnoException;
    if (fsError.syscall === undefined) throw error;
    return createFileErrorHandler(folder, 'cannot be written')(fsError);
  } finally {
    if (draft !== undefined) {
      await rm(draft, { recursive: true, force: true });
      if (isNew && readdirSync(folder).length === 0) rmdirSync(folder);
    }
  }
}

async function writeDraft(
  draft: string,
  minions: Iterable<RenderedMinion> | AsyncIterable<RenderedMinion>,
  { signal, secrets, renderLookups }: Options,
): Promise<number> {
  const checksums: string[] = [];
  const pending: Promise<string>[] = [];
  // Nothing may still be writing to the draft when the caller deletes it.
  await using _pendingWrites = {
    [Symbol.asyncDispose]: async () => void (await Promise.allSettled(pending)),
  };
  const write = async (file: string, content: string | Promise<string>) => {
    const text = await content;
    await writeFile(path.join(draft, file), text, { flag: 'wx' });
    return formatChecksumLine(file, text);
  };
  const add = async (file: string, content: string | Promise<string>) => {
    const written = write(file, content);
    // A failure is reported when its turn comes.
    written.catch(() => {});
    if (pending.push(written) >= MAX_PENDING_FILES) checksums.push(await (pending.shift() ?? written));
    signal.throwIfAborted();
  };
  const formatSls = createSlsFormatter();
  mkdirSync(path.join(draft, MINIONS_DIR));
  let count = 0;
  for await (const minion of minions) {
    const yaml = formatSls(minion);
    // The first line replaces Salt's default renderers, so that Jinja never sees a value.
    const text = secrets?.encrypt(yaml).then((message) => `#!gpg|yaml\n${message}`) ?? `#!yaml\n${yaml}`;
    await add(`${MINIONS_DIR}/${toSlsName(minion.id)}.sls`, text);
    count += 1;
  }
  const lookups = await renderLookups?.();
  if (lookups !== undefined) {
    for (const dir of LOOKUP_DIRS) mkdirSync(path.join(draft, dir));
    const files = [...formatLookupFiles(lookups, secrets !== undefined)];
    for (const { file, text, isSecret } of countProgress('Wrote', files, 'files for lookups')) {
      await add(`${LOOKUPS_DIR}/${file}`, isSecret && secrets !== undefined ? secrets.encrypt(text) : text);
    }
  }
  await add(TOP_FILE_NAME, TOP_FILE_CONTENT);
  checksums.push(...(await Promise.all(pending)));
  if (secrets !== undefined) checksums.unshift(`${SECRETS_HEADER_PREFIX}${secrets.master}`);
  await writeFile(path.join(draft, CHECKSUMS_FILE), `${checksums.join('\n')}\n`);
  return count;
}

/** Accepts a folder with no visible files, or an earlier tree if none of the files to be replaced has been edited. */
function assertNoForeignFiles(folder: string): void {
  const read = (file: string) => readText(path.join(folder, file));
  const has = (file: string) => existsSync(path.join(folder, file));
  const names = readdirSync(folder).filter((name) => !name.startsWith('.'));
  if (names.length === 0) return;
  if (!has(CHECKSUMS_FILE) && !(has(TOP_FILE_NAME) && read(TOP_FILE_NAME) === TOP_FILE_CONTENT))
    throw usageErrorWithoutHelp(
      `${folder} contains files that colonnade render did not write. Choose a new or empty folder.`,
    );
  const knownChecksums = new Set([
    formatChecksumLine(TOP_FILE_NAME, TOP_FILE_CONTENT),
    ...(has(CHECKSUMS_FILE) ? read(CHECKSUMS_FILE).split('\n') : []),
  ]);
  const editedFileError = (file: string) =>
    usageErrorWithoutHelp(
      `${path.join(folder, file)} was added or edited after the tree was rendered. Move it away, or choose another folder.`,
    );
  if (has(TOP_FILE_NAME) && !knownChecksums.has(formatChecksumLine(TOP_FILE_NAME, read(TOP_FILE_NAME))))
    throw editedFileError(TOP_FILE_NAME);
  for (const dir of RENDERED_DIRS.filter(has))
    for (const entry of readdirSync(path.join(folder, dir), { withFileTypes: true })) {
      const file = `${dir}/${entry.name}`;
      if (file === CHECKSUMS_FILE || RENDERED_DIRS.includes(file) || IGNORED_NAMES.has(entry.name)) continue;
      if (!entry.isFile() || !knownChecksums.has(formatChecksumLine(file, read(file))))
        throw editedFileError(file);
    }
}

/** An encrypted tree may be the only copy of a master's secrets, and the master may be serving it. */
function assertNoOtherSecrets(folder: string, master: string | undefined): void {
  const file = path.join(folder, CHECKSUMS_FILE);
  const [firstLine = ''] = existsSync(file) ? readText(file).split('\n', 1) : [];
  const owner = firstLine.startsWith(SECRETS_HEADER_PREFIX)
    ? firstLine.slice(SECRETS_HEADER_PREFIX.length)
    : undefined;
  if (owner === undefined || owner === master) return;
  throw usageErrorWithoutHelp(
    `${folder} holds the real secrets of ${owner}, which this run would replace with ${master === undefined ? 'stand-ins' : `those of ${master}`}. Choose another folder.`,
  );
}

function listMinionFiles(tree: string): string[] {
  const folder = path.join(tree, MINIONS_DIR);
  return existsSync(folder) ? readdirSync(folder).filter((name) => name.endsWith('.sls')) : [];
}

/** Undoes git's conversion of line endings, which is not an edit. */
function readText(file: string): string {
  return readFileSync(file, 'utf8').replaceAll('\r\n', '\n');
}

function formatChecksumLine(file: string, text: string): string {
  return `${createHash('sha256').update(text).digest('hex')}  ${file}`;
}
