import { open, readdir, realpath, stat } from 'node:fs/promises';
import path from 'node:path';
import { Readable } from 'node:stream';
import { TextDecoder } from 'node:util';
import { type BulkRecord, ColonnadeError } from '@colonnade/contracts';
import {
  type Converted,
  linesOf,
  recordsFromMinionFiles,
  recordsFromSaltTree,
  type StoredCollection,
} from '@colonnade/estate-files';
import { fromPlain, isUtf16, orderedText } from '@colonnade/value';
import { refusal, refuseFile, usageError } from '../errors.ts';
import type { Session } from '../session.ts';
import { formatOfFile, readTextFile } from '../terminal/input.ts';
import { recordsFromCsv } from './csv-records.ts';
import { reviewSecrets } from './likely-secrets.ts';
import { checkCount, type ImportSource, openRecords } from './record-file.ts';

export type ImportOptions = {
  format: string | undefined;
  'salt-tree': string | undefined;
  'minion-yaml': string | undefined;
  master: string | undefined;
  collection: readonly string[];
  secret: readonly string[];
  yes: boolean;
  'dry-run': boolean;
};

/** The number of records in each chunk of the upload. */
const PIECE = 200;

/**
 * Opens a file of records, or converts other files into records.
 * @returns undefined if the files have problems, which have then been reported
 * @throws ColonnadeError `misconfigured`
 */
export async function openSource(
  session: Session,
  file: string | undefined,
  options: ImportOptions,
): Promise<ImportSource | undefined> {
  const { 'salt-tree': tree, 'minion-yaml': minions, master, collection, secret } = options;
  if ([file, tree, minions].filter((one) => one !== undefined).length !== 1) {
    throw usageError('specify exactly one of FILE, --salt-tree or --minion-yaml');
  }
  if (file !== undefined) {
    if (master !== undefined || collection.length + secret.length > 0) {
      throw usageError('--master, --collection and --secret are for --salt-tree and --minion-yaml');
    }
    if (/\.(?:xlsx?|ods)$/iu.test(file))
      throw usageError(`${file} is a workbook; save its sheet as "CSV UTF-8"`);
    if (options.format === undefined ? /\.[ct]sv$/iu.test(file) : options.format === 'csv')
      return await openCsv(session, file, options);
    const format = options.format ?? (formatOfFile(file) === 'json' ? 'json' : 'yaml');
    return await openRecords(session.out, file, format as ImportSource['format']);
  }
  if (options.format !== undefined) throw usageError('--format applies only to a file of records');
  if (master === undefined)
    throw usageError('--master is required: name the master that these minions belong to');
  if (tree === undefined && collection.length > 0) throw usageError('--collection is for --salt-tree');
  const ask = { master, collections: collection, secrets: secret };
  const converted = await (tree === undefined
    ? readMinionFiles(minions ?? '', ask)
    : readSaltTree(session, tree, ask));
  const { records, problems, notes } = converted;
  if (tree !== undefined) notes.push(...(await rootNotes(session, master, records)));
  if (!session.json || problems.length > 0) await tell(session, converted);
  else for (const note of notes) session.out.note(placed(note));
  if (problems.length > 0) return undefined;
  checkCount(tree ?? minions ?? '', records.length);
  await reviewSecrets(session.out, records, options, 'name them with --secret');
  return {
    format: 'json',
    open: async () => Readable.from(piecesOf(records)),
    describe: (line) => describeRecord(records[line - 1]),
  };
}

/** Keeps each record on its original line, so that the API's error messages give the right line number. */
async function openCsv(
  session: Session,
  file: string,
  options: ImportOptions,
): Promise<ImportSource | undefined> {
  const { records, problems, notes } = recordsFromCsv(await readTextFile(file));
  for (const { line, reason } of notes) session.out.note(`${file}:${line}: ${reason}`);
  if (problems.length > 0) {
    await tell(session, { problems: problems.map((one) => ({ file, ...one })), notes: [] });
    return undefined;
  }
  if (records.length === 0) throw usageError(`${file} contains no records`);
  checkCount(file, records.length);
  await reviewSecrets(
    session.out,
    records.map(({ record }) => record),
    options,
    'put yes in a "secret" column',
  );
  const lines: string[] = [];
  for (const { line, record } of records) lines[line - 1] = orderedText(record);
  return { format: 'json', open: async () => Readable.from([Buffer.from(`${lines.join('\n')}\n`)]) };
}

/** Warns that `'*'` in a master's tree means only that master's minions, whereas base applies to every master. */
async function rootNotes(
  session: Session,
  master: string,
  records: readonly BulkRecord[],
): Promise<{ file: string; reason: string }[]> {
  if (!records.some((one) => one.kind === 'pillar' && one.tgt_type === 'root')) return [];
  const { items } = await session.api().call('GET /masters', { query: { limit: '2' } });
  const other = items.find(({ id }) => id !== master)?.id;
  if (other === undefined) return [];
  const reason = `"*" is imported into base, which also applies to the minions of other masters (${other} …); to limit it to ${master}, name a collection (--collection '*=ID')`;
  return [{ file: 'top.sls', reason }];
}

type Diagnostics = {
  problems: readonly { file: string; line?: number; reason: string }[];
  notes: Diagnostics['problems'];
};

async function tell({ out, json }: Session, { problems, notes }: Diagnostics): Promise<void> {
  if (json) return await out.json(fromPlain({ acceptable: false, problems, notes }));
  for (const one of [...notes, ...problems]) out.note(placed(one));
  if (problems.length > 0) out.note(`${problems.length} refused; nothing was sent`);
}

function placed({ file, line, reason }: Diagnostics['notes'][number]): string {
  return `${file}${line === undefined ? '' : `:${line}`}: ${reason}`;
}

function* piecesOf(records: readonly BulkRecord[]): Generator<Buffer> {
  for (let start = 0; start < records.length; start += PIECE) {
    yield Buffer.from([...linesOf(records.slice(start, start + PIECE))].join(''));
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
): Promise<Converted> {
  // Salt itself accepts only a lowercase .sls extension.
  const { files, skipped } = await readFolder(folder, /\.sls$/u);
  const named = collections.map((text): [string, string] => {
    const at = text.lastIndexOf('=');
    if (at <= 0 || at === text.length - 1) throw usageError(`--collection: ${text} is not TARGET=ID`);
    return [text.slice(0, at), text.slice(at + 1)];
  });
  const stored = await readCollections(session, new Set(named.map(([, id]) => id)));
  const options = { master, secrets, stored, collections: Object.fromEntries(named) };
  return checkSecrets(withSkipped(recordsFromSaltTree(files, options), skipped, '.sls'), secrets);
}

/** Skips missing collections, because the import will refuse their pillars anyway. */
async function readCollections(session: Session, ids: Iterable<string>): Promise<StoredCollection[]> {
  const stored: StoredCollection[] = [];
  for (const id of ids) {
    try {
      const { name, parent_id, rule } = await session.api().call('GET /collections/:id', { params: { id } });
      stored.push({ id, name, parent_id, rule });
    } catch (thrown) {
      if (!(thrown instanceof ColonnadeError && thrown.code === 'not_found')) throw thrown;
    }
  }
  return stored;
}

/**
 * Reads one minion's file, or a folder of such files.
 * @throws ColonnadeError `misconfigured`
 */
async function readMinionFiles(place: string, { master, secrets }: ConversionOptions): Promise<Converted> {
  const isFolder = await isDirectory(place);
  const { files, skipped } = isFolder
    ? await readFolder(place, /\.(?:yaml|yml|sls)$/iu)
    : { files: new Map([[path.basename(place), await readText(place, MAX_FILE_BYTES)]]), skipped: [] };
  const endings = '.yaml, .yml or .sls';
  if (files.size === 0) throw usageError(`${place} contains no file that ends in ${endings}`);
  const converted = recordsFromMinionFiles(files, { master, secrets });
  return checkSecrets(withSkipped(converted, skipped, endings), secrets);
}

/** Reports each skipped file, in case the user meant to include it. */
function withSkipped(converted: Converted, skipped: readonly string[], endings: string): Converted {
  const reason = `skipped: only files that end in ${endings} are read, and hidden folders are ignored`;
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
function checkSecrets(converted: Converted, secrets: readonly string[]): Converted {
  const unused = secrets.filter((glob) => !converted.sealed.has(glob));
  if (unused.length === 0 || converted.problems.length > 0) return converted;
  throw usageError(`--secret: no pillar name matches ${unused.join(', ')}`);
}

/**
 * Reads the matching files, keyed by `/`-separated relative path, and lists the skipped ones. Follows links, as Salt
 * does.
 */
async function readFolder(
  folder: string,
  wanted: RegExp,
): Promise<{ files: Map<string, string>; skipped: string[] }> {
  if (!(await isDirectory(folder))) throw usageError(`${folder} is not a folder`);
  const files = new Map<string, string>();
  const skipped: string[] = [];
  const nameOf = (place: string) => path.relative(folder, place).replaceAll(path.sep, '/');
  let bytes = 0;
  const walk = async (dir: string, above: readonly string[]): Promise<void> => {
    const real = await realpath(dir).catch(refuseFile(dir));
    if (above.includes(real) || above.length > MAX_DEPTH)
      throw usageError(`${dir} contains itself or is nested too deeply: check for a loop of links`);
    const entries = await readdir(dir).catch(refuseFile(dir));
    for (const name of entries.sort()) {
      const place = path.join(dir, name);
      if (await isDirectory(place)) {
        if (name.startsWith('.')) skipped.push(`${nameOf(place)}/`);
        else await walk(place, [...above, real]);
        continue;
      }
      if (!wanted.test(name)) {
        skipped.push(nameOf(place));
        continue;
      }
      if (files.size >= MAX_FILES) throw usageError(`${folder} contains more than ${MAX_FILES} files`);
      const text = await readText(place, Math.min(MAX_FILE_BYTES, MAX_BYTES - bytes));
      bytes += text.length;
      files.set(nameOf(place), text);
    }
  };
  await walk(folder, []);
  return { files, skipped };
}

async function isDirectory(place: string): Promise<boolean> {
  return (await stat(place).catch(refuseFile(place))).isDirectory();
}

async function readText(place: string, maxBytes: number): Promise<string> {
  const handle = await open(place).catch(refuseFile(place));
  try {
    const chunks: Buffer[] = [];
    let bytes = 0;
    for await (const chunk of handle.createReadStream({ autoClose: false })) {
      bytes += (chunk as Buffer).length;
      if (bytes > maxBytes) throw usageError(`${place} is too large to import`);
      chunks.push(chunk as Buffer);
    }
    const content = Buffer.concat(chunks);
    if (isUtf16(content)) throw refusal(`${place} is UTF-16; save it as UTF-8`);
    return new TextDecoder('utf-8', { fatal: true }).decode(content);
  } catch (thrown) {
    if (thrown instanceof ColonnadeError) throw thrown;
    if (thrown instanceof TypeError) throw usageError(`${place} is not UTF-8`);
    return refuseFile(place)(thrown as NodeJS.ErrnoException);
  } finally {
    await handle.close();
  }
}
