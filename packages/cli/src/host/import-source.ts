import { open, readdir, realpath, stat } from 'node:fs/promises';
import path from 'node:path';
import { Readable } from 'node:stream';
import { type BulkRecord, ColonnadeError, getStarCollectionId } from '@colonnade/contracts';
import { decodeTextFile } from '@colonnade/contracts/text-file';
import {
  type ConversionResult,
  convertMinionFiles,
  convertSaltTree,
  toJsonLines,
} from '@colonnade/estate-files';
import { fromPlain, stringifyOrdered } from '@colonnade/value';
import { createFileErrorHandler, usageError } from '../errors.ts';
import type { Session } from '../session.ts';
import { inferFileFormat, readTextFile } from '../terminal/input.ts';
import { parseCsvRecords } from './csv-records.ts';
import { assertRecordCountWithinLimit, type ImportSource, openRecordFile } from './record-file.ts';
import { isForAllMinions, limitStarToMaster, type OwnedCollection } from './star-target.ts';

export type ImportOptions = {
  format: string | undefined;
  'salt-tree': string | undefined;
  'minion-yaml': string | undefined;
  master: string | undefined;
  collection: readonly string[];
  secret: readonly string[];
  'replace-secrets': boolean;
};

/** The number of records in each chunk of the upload. */
const RECORDS_PER_CHUNK = 200;

/**
 * Opens a file of records, or converts other files into records.
 * @returns undefined if the files have problems, which have then been reported
 * @throws ColonnadeError `misconfigured`
 */
export async function openImportSource(
  session: Session,
  file: string | undefined,
  options: ImportOptions,
): Promise<ImportSource | undefined> {
  const { 'salt-tree': tree, 'minion-yaml': minions, master, collection, secret } = options;
  if ([file, tree, minions].filter((source) => source !== undefined).length !== 1) {
    throw usageError('specify exactly one of FILE, --salt-tree or --minion-yaml');
  }
  if (file !== undefined) {
    if (master !== undefined || collection.length + secret.length > 0) {
      throw usageError('--master, --collection and --secret are for --salt-tree and --minion-yaml');
    }
    if (/\.(?:xlsx?|ods)$/iu.test(file))
      throw usageError(`${file} is a workbook; save its sheet as "CSV UTF-8"`);
    if (options.format === undefined ? /\.[ct]sv$/iu.test(file) : options.format === 'csv')
      return await openCsv(session, file);
    const format = options.format ?? (inferFileFormat(file) === 'json' ? 'json' : 'yaml');
    return await openRecordFile(session.out, file, format as ImportSource['format']);
  }
  if (options.format !== undefined) throw usageError('--format applies only to a file of records');
  if (master === undefined)
    throw usageError('--master is required: name the master that these minions belong to');
  if (tree === undefined && collection.length > 0) throw usageError('--collection is for --salt-tree');
  const conversionOptions = { master, collections: collection, secrets: secret };
  const converted = await (tree === undefined
    ? readMinionFiles(minions ?? '', conversionOptions)
    : readSaltTree(session, tree, conversionOptions, options['replace-secrets']));
  const { records, problems, notes } = converted;
  if (!session.json || problems.length > 0) await printDiagnostics(session, converted);
  else for (const note of notes) session.out.note(formatDiagnostic(note));
  if (problems.length > 0) return undefined;
  assertRecordCountWithinLimit(tree ?? minions ?? '', records.length);
  return {
    format: 'json',
    open: async () => Readable.from(encodeChunks(records)),
    describe: (line) => describeRecord(records[line - 1]),
  };
}

/** Keeps each record on its original line, so that the API's error messages give the right line number. */
async function openCsv(session: Session, file: string): Promise<ImportSource | undefined> {
  const { records, problems, notes } = parseCsvRecords(await readTextFile(file));
  for (const { line, reason } of notes) session.out.note(`${file}:${line}: ${reason}`);
  if (problems.length > 0) {
    await printDiagnostics(session, {
      problems: problems.map((problem) => ({ file, ...problem })),
      notes: [],
    });
    return undefined;
  }
  if (records.length === 0) throw usageError(`${file} contains no records`);
  assertRecordCountWithinLimit(file, records.length);
  const lines: string[] = [];
  for (const { line, record } of records) lines[line - 1] = stringifyOrdered(record);
  return { format: 'json', open: async () => Readable.from([Buffer.from(`${lines.join('\n')}\n`)]) };
}

type Diagnostics = {
  problems: readonly { file: string; line?: number; reason: string }[];
  notes: Diagnostics['problems'];
};

async function printDiagnostics({ out, json }: Session, { problems, notes }: Diagnostics): Promise<void> {
  if (json) return await out.json(fromPlain({ acceptable: false, problems, notes }));
  for (const diagnostic of [...notes, ...problems]) out.note(formatDiagnostic(diagnostic));
  if (problems.length > 0) out.note(`${problems.length} refused; nothing was sent`);
}

function formatDiagnostic({ file, line, reason }: Diagnostics['notes'][number]): string {
  return `${file}${line === undefined ? '' : `:${line}`}: ${reason}`;
}

function* encodeChunks(records: readonly BulkRecord[]): Generator<Buffer> {
  for (let start = 0; start < records.length; start += RECORDS_PER_CHUNK) {
    yield Buffer.from([...toJsonLines(records.slice(start, start + RECORDS_PER_CHUNK))].join(''));
  }
}

/** Guards against a mistyped path, which could contain any number of files. */
const MAX_FILES = 20_000;
const MAX_FILE_BYTES = 4 * 1024 * 1024;
const MAX_BYTES = 256 * 1024 * 1024;
const MAX_DEPTH = 32;

type ConversionOptions = {
  master: string;
  /** Each entry has the form `TARGET=ID`. */
  collections: readonly string[];
  /** Globs for the names of pillars to encrypt. */
  secrets: readonly string[];
};

/**
 * Reads a Salt pillar tree from a folder.
 * @throws ColonnadeError `misconfigured`
 */
async function readSaltTree(
  session: Session,
  folder: string,
  { master, collections, secrets }: ConversionOptions,
  replaceSecrets: boolean,
): Promise<ConversionResult> {
  // Salt itself accepts only a lowercase .sls extension.
  const { files, skipped } = await readFolder(folder, /\.sls$/u);
  const targetMappings = collections.map((text): [string, string] => {
    const separatorIndex = text.lastIndexOf('=');
    if (separatorIndex <= 0 || separatorIndex === text.length - 1)
      throw usageError(`--collection: ${text} is not TARGET=ID`);
    return [text.slice(0, separatorIndex), text.slice(separatorIndex + 1)];
  });
  const mapped = await readCollections(session, new Set(targetMappings.map(([, id]) => id)));
  const stored = mapped.map(({ owner: _owner, ...collection }) => collection);
  const options = { master, secrets, stored, collections: Object.fromEntries(targetMappings) };
  const converted = requireSecretGlobsMatch(
    withSkipped(convertSaltTree(files, options), skipped, '.sls'),
    secrets,
  );
  if (converted.problems.length > 0 || !converted.records.some(isForAllMinions)) return converted;
  const [starCollection] = await readCollections(session, [getStarCollectionId(master)]);
  return await limitStarToMaster(session, converted, { master, stored: starCollection, replaceSecrets });
}

/** Skips missing collections, because the import will refuse their pillars anyway. */
async function readCollections(session: Session, ids: Iterable<string>): Promise<OwnedCollection[]> {
  const collections: OwnedCollection[] = [];
  for (const id of ids) {
    try {
      const { name, parent_id, rule, owner } = await session
        .api()
        .call('GET /collections/:id', { params: { id } });
      collections.push({ id, name, parent_id, rule, owner });
    } catch (error) {
      if (!(error instanceof ColonnadeError && error.code === 'not_found')) throw error;
    }
  }
  return collections;
}

/**
 * Reads one minion's file, or a folder of such files.
 * @throws ColonnadeError `misconfigured`
 */
async function readMinionFiles(
  inputPath: string,
  { master, secrets }: ConversionOptions,
): Promise<ConversionResult> {
  const isFolder = await isDirectory(inputPath);
  const { files, skipped } = isFolder
    ? await readFolder(inputPath, /\.(?:yaml|yml|sls)$/iu)
    : {
        files: new Map([[path.basename(inputPath), await readText(inputPath, MAX_FILE_BYTES)]]),
        skipped: [],
      };
  const extensions = '.yaml, .yml or .sls';
  if (files.size === 0) throw usageError(`${inputPath} contains no file that ends in ${extensions}`);
  const converted = convertMinionFiles(files, { master, secrets });
  return requireSecretGlobsMatch(withSkipped(converted, skipped, extensions), secrets);
}

/** Reports each skipped file, in case the user meant to include it. */
function withSkipped(
  converted: ConversionResult,
  skipped: readonly string[],
  extensions: string,
): ConversionResult {
  const reason = `skipped: only files that end in ${extensions} are read, and hidden folders are ignored`;
  return { ...converted, notes: [...converted.notes, ...skipped.map((file) => ({ file, reason }))] };
}

function describeRecord(record: BulkRecord | undefined): string {
  if (record === undefined) return '';
  switch (record.kind) {
    case 'pillar': {
      const { tgt_type, master, minion_id, collection_id, name } = record;
      const target = minion_id === undefined ? (collection_id ?? '') : `${master}/${minion_id}`;
      return [tgt_type, target, name].filter((part) => part !== '').join(' ');
    }
    case 'minion':
      return `minion ${record.master}/${record.id}`;
    case 'collection':
    case 'master':
      return `${record.kind} ${record.id}`;
    default:
      return record.kind;
  }
}

/** Refuses a glob that matches nothing, because it is probably a typo that would leave a secret unencrypted. */
function requireSecretGlobsMatch(converted: ConversionResult, secrets: readonly string[]): ConversionResult {
  const unused = secrets.filter((glob) => !converted.matchedSecretGlobs.has(glob));
  if (unused.length === 0 || converted.problems.length > 0) return converted;
  throw usageError(`--secret: no pillar name matches ${unused.join(', ')}`);
}

/**
 * Reads the matching files, keyed by `/`-separated relative path, and lists the skipped ones. Follows links, as Salt
 * does.
 */
async function readFolder(
  folder: string,
  pattern: RegExp,
): Promise<{ files: Map<string, string>; skipped: string[] }> {
  if (!(await isDirectory(folder))) throw usageError(`${folder} is not a folder`);
  const files = new Map<string, string>();
  const skipped: string[] = [];
  const toRelativeName = (filePath: string) => path.relative(folder, filePath).replaceAll(path.sep, '/');
  let bytes = 0;
  const walk = async (dir: string, ancestors: readonly string[]): Promise<void> => {
    const realDir = await realpath(dir).catch(createFileErrorHandler(dir));
    if (ancestors.includes(realDir) || ancestors.length > MAX_DEPTH)
      throw usageError(`${dir} contains itself or is nested too deeply: check for a loop of links`);
    const entries = await readdir(dir).catch(createFileErrorHandler(dir));
    for (const name of entries.sort()) {
      const filePath = path.join(dir, name);
      if (await isDirectory(filePath)) {
        if (name.startsWith('.')) skipped.push(`${toRelativeName(filePath)}/`);
        else await walk(filePath, [...ancestors, realDir]);
        continue;
      }
      if (!pattern.test(name)) {
        skipped.push(toRelativeName(filePath));
        continue;
      }
      if (files.size >= MAX_FILES) throw usageError(`${folder} contains more than ${MAX_FILES} files`);
      const text = await readText(filePath, Math.min(MAX_FILE_BYTES, MAX_BYTES - bytes));
      bytes += text.length;
      files.set(toRelativeName(filePath), text);
    }
  };
  await walk(folder, []);
  return { files, skipped };
}

async function isDirectory(filePath: string): Promise<boolean> {
  return (await stat(filePath).catch(createFileErrorHandler(filePath))).isDirectory();
}

async function readText(filePath: string, maxBytes: number): Promise<string> {
  const handle = await open(filePath).catch(createFileErrorHandler(filePath));
  try {
    const chunks: Buffer[] = [];
    let bytes = 0;
    for await (const chunk of handle.createReadStream({ autoClose: false })) {
      bytes += (chunk as Buffer).length;
      if (bytes > maxBytes) throw usageError(`${filePath} is too large to import`);
      chunks.push(chunk as Buffer);
    }
    return decodeTextFile(Buffer.concat(chunks), filePath);
  } catch (error) {
    if (error instanceof ColonnadeError) throw error;
    return createFileErrorHandler(filePath)(error as NodeJS.ErrnoException);
  } finally {
    await handle.close();
  }
}
