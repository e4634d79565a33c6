// Packs the state folder of a running service. The program travels to the host or pod as text, so that it works with
// whichever release is installed there. Before an upgrade, it runs on that release's Node.js, which may be 24.
// docs/decisions/backups.md explains why each copy is consistent.
import type { Stats } from 'node:fs';

export type PackerOptions = { part: 'pillar-api' | 'audit-sink' | 'hook-runner'; dir: string };

/** The input for `node -`, which then writes a tar.gz file to its standard output. */
export const buildPackerProgram = (options: PackerOptions): string =>
  `(${packFolder})(${JSON.stringify(options)}).catch((error) => { console.error(error.message); process.exit(1); });`;

/** This must not refer to anything outside itself. Paths are in latin1, which preserves names that aren't UTF-8. */
async function packFolder({ part, dir }: PackerOptions): Promise<void> {
  const fs = process.getBuiltinModule('node:fs');
  const os = process.getBuiltinModule('node:os');
  const { pipeline } = process.getBuiltinModule('node:stream/promises');
  const { setTimeout: sleep } = process.getBuiltinModule('node:timers/promises');
  const { createGzip } = process.getBuiltinModule('node:zlib');

  type Entry = { name: string; stats: Stats; size: number; fd?: number; link?: string };

  const MAX_ATTEMPTS = 400;
  const LOG = './audit.log';
  const JOURNAL = './audit.log.chain';
  const HOOKS_DATABASE = './state/hooks.sqlite';
  const MINION_FOLDER_PATTERN = /^\.\/state\/share\/[^/]+\/[^/]+$/u;
  /** SQLITE_ERROR, SQLITE_CORRUPT and SQLITE_NOTADB. */
  const DAMAGE_CODES = [1, 11, 26];
  const root = fs.realpathSync(dir, 'latin1');
  const toPath = (name: string) => Buffer.from(root + name.slice(1), 'latin1');

  function unlessGone<T>(read: () => T): T | undefined {
    try {
      return read();
    } catch (error) {
      if (['ENOENT', 'ENOTDIR'].includes((error as NodeJS.ErrnoException).code ?? '')) return undefined;
      throw error;
    }
  }

  const listChildren = (name: string): string[] =>
    (unlessGone(() => fs.readdirSync(toPath(name), 'latin1')) ?? [])
      .sort()
      .map((child) => `${name}/${child}`);

  /** Lists a tree with its inodes, so that two lists differ if anything was added, removed or replaced. */
  function listTree(name: string): [name: string, inode: number][] {
    const stats = unlessGone(() => fs.lstatSync(toPath(name)));
    if (stats === undefined) return [];
    return [[name, stats.ino], ...(stats.isDirectory() ? listChildren(name).flatMap(listTree) : [])];
  }

  /** An open file stays readable after the service has renamed or removed it. */
  function openEntry(name: string): Entry | undefined {
    const stats = fs.lstatSync(toPath(name));
    if (stats.isDirectory()) return { name, stats, size: 0 };
    if (stats.isSymbolicLink())
      return { name, stats, size: 0, link: fs.readlinkSync(toPath(name), 'latin1') };
    if (!stats.isFile()) return undefined;
    const fd = fs.openSync(toPath(name), fs.constants.O_NOFOLLOW | fs.constants.O_NONBLOCK);
    // This may run as root, and a hook could replace a parent folder with a link to another service's keys.
    if (unlessGone(() => fs.readlinkSync(`/proc/self/fd/${fd}`, 'latin1'))?.startsWith(`${root}/`) === false)
      throw new Error(`${name} left ${dir} while it was being copied`);
    return { name, stats, size: fs.fstatSync(fd).size, fd };
  }

  /** Opens every file of a tree at a moment when none is renamed, which gives a state that a crash could have left. */
  async function openTree(name: string): Promise<Entry[]> {
    for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt += 1) {
      const tree = listTree(name);
      // The journal is measured first, because it must not mention anything that the other files lack.
      const names = tree
        .map(([entry]) => entry)
        .sort((a, b) => Number(b === JOURNAL) - Number(a === JOURNAL));
      const entries = names.flatMap((entry) => unlessGone(() => openEntry(entry)) ?? []);
      if (String(listTree(name)) === String(tree)) return entries.sort((a, b) => (a.name < b.name ? -1 : 1));
      for (const { fd } of entries) if (fd !== undefined) fs.closeSync(fd);
      await sleep(25);
    }
    throw new Error(`the files in ${toPath(name)} keep being replaced: try again`);
  }

  /** Leaves out a record that is being written, as audit-sink does after a crash. */
  function cutAtLastRecord(entries: readonly Entry[]): void {
    const [log, journal] = [LOG, JOURNAL].map((name) => entries.find((entry) => entry.name === name));
    if (log === undefined || journal?.fd === undefined) return;
    const text = Buffer.concat([...readContent(journal)]).toString('latin1');
    for (let end = text.lastIndexOf('\n'); end > 0; end = text.lastIndexOf('\n', end - 1)) {
      const start = text.lastIndexOf('\n', end - 1) + 1;
      const [, kind, logSize] = /^([epsg]) \d+ \d+ (\d+) \w+$/u.exec(text.slice(start, end)) ?? [];
      if (kind === 'p') continue;
      // Keep all of a damaged log, because it is evidence.
      if (kind === undefined && start > 0) return;
      journal.size = end + 1;
      log.size = Math.min(log.size, Number(logSize ?? 0));
      return;
    }
  }

  /** Copies a database in one read transaction, which blocks no writer. */
  async function openDatabaseCopy(name: string, sql = ''): Promise<Entry> {
    const { backup, DatabaseSync } = process.getBuiltinModule('node:sqlite');
    const file = String(toPath(name));
    if (fs.realpathSync(file) !== file) throw new Error(`${file} must not be a link`);
    const tempDir = fs.mkdtempSync(`${os.tmpdir()}/colonnade-backup-`);
    const copyFile = `${tempDir}/copy`;
    const source = new DatabaseSync(file, { readOnly: true, timeout: 30_000 });
    try {
      await backup(source, copyFile, { rate: 2 ** 31 - 1 });
      const copy = new DatabaseSync(copyFile);
      copy.exec(sql);
      copy.close();
      return {
        name,
        stats: fs.statSync(file),
        size: fs.statSync(copyFile).size,
        fd: fs.openSync(copyFile, 'r'),
      };
    } finally {
      source.close();
      fs.rmSync(tempDir, { recursive: true });
    }
  }

  /**
   * Marks the database as one that its stream does not mirror. The restored runner then reconciles the two, and checks
   * every minion. A damaged database is copied as it is, so that it does not prevent the backup.
   */
  const openHooksDatabase = () =>
    openDatabaseCopy(
      HOOKS_DATABASE,
      'DROP TABLE IF EXISTS uncopied; UPDATE lineage SET has_led_alone = 1',
    ).catch((error) =>
      DAMAGE_CODES.includes(error.errcode) ? openEntry(HOOKS_DATABASE) : Promise.reject(error),
    );

  async function* walkHooksFolder(name: string): AsyncGenerator<Entry> {
    if (name.startsWith(`${HOOKS_DATABASE}-`)) return;
    if (MINION_FOLDER_PATTERN.test(name)) return yield* await openTree(name);
    const entry = name === HOOKS_DATABASE ? await openHooksDatabase() : unlessGone(() => openEntry(name));
    if (entry !== undefined) yield entry;
    if (entry?.stats.isDirectory()) for (const child of listChildren(name)) yield* walkHooksFolder(child);
  }

  async function* listEntries(): AsyncGenerator<Entry> {
    if (part === 'hook-runner') return yield* walkHooksFolder('.');
    if (part === 'pillar-api') return yield await openDatabaseCopy('./estate.db');
    const entries = await openTree('.');
    cutAtLastRecord(entries);
    yield* entries;
  }

  function* readContent({ name, size, fd = -1 }: Entry): Generator<Buffer> {
    for (let position = 0; position < size; position += 2 ** 20) {
      const chunk = Buffer.alloc(Math.min(2 ** 20, size - position));
      // A hook may shorten its own file at any time. The rest is then zeros, as with tar.
      if (fs.readSync(fd, chunk, 0, chunk.length, position) < chunk.length && part !== 'hook-runner')
        throw new Error(`${toPath(name)} shrank while it was being copied: try again`);
      yield chunk;
    }
  }

  const pad = (size: number) => Buffer.alloc((512 - (size % 512)) % 512);

  /** Uses GNU tar's format, which has no limit on names or sizes. */
  function* buildHeader(type: string, { name, stats, size, link = '' }: Entry): Generator<Buffer> {
    for (const [longType, text] of Object.entries({ L: name, K: link })) {
      if (text.length < 100) continue;
      yield* buildHeader(longType, { name: '././@LongLink', stats, size: text.length + 1 });
      yield Buffer.concat([Buffer.from(`${text}\0`, 'latin1'), pad(text.length + 1)]);
    }
    const header = Buffer.alloc(512);
    const writeOctal = (value: number, offset: number, digits: number) =>
      header.write(value.toString(8).padStart(digits, '0'), offset, digits);
    header.write(name, 0, 99, 'latin1');
    writeOctal(stats.mode & 0o777, 100, 7);
    writeOctal(0, 108, 7);
    writeOctal(0, 116, 7);
    if (size < 8 ** 11) writeOctal(size, 124, 11);
    else header.fill(0x80, 124, 125).writeBigUInt64BE(BigInt(size), 128);
    writeOctal(Math.max(0, Math.floor(stats.mtimeMs / 1000)), 136, 11);
    header.write(`        ${type}${link}`, 148, 108, 'latin1');
    header.write('ustar  ', 257);
    const checksum = header.reduce((sum, byte) => sum + byte, 0);
    header.write(`${checksum.toString(8).padStart(6, '0')}\0`, 148);
    yield header;
  }

  /** Collects small pieces, because each write to the compressor is a trip to another thread. */
  async function* buildArchive(): AsyncGenerator<Buffer> {
    const pieces: Buffer[] = [];
    for await (const entry of listEntries()) {
      if (entry.stats.isDirectory()) pieces.push(...buildHeader('5', { ...entry, name: `${entry.name}/` }));
      else pieces.push(...buildHeader(entry.link === undefined ? '0' : '2', entry));
      for (const chunk of readContent(entry)) {
        pieces.push(chunk);
        if (chunk.length > 2 ** 16 || pieces.length > 200) yield Buffer.concat(pieces.splice(0));
      }
      pieces.push(pad(entry.size));
      if (entry.fd !== undefined) fs.closeSync(entry.fd);
    }
    yield Buffer.concat([...pieces, Buffer.alloc(1024)]);
  }

  // The services come first.
  os.setPriority(Math.max(10, os.getPriority()));
  await pipeline(buildArchive, createGzip({ chunkSize: 2 ** 18 }), process.stdout);
}
