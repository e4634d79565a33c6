// Replaces the index of kept records so that a crash at any step leaves a folder that agrees with the log.
import { chmod, mkdir, open, readdir, rename, rm, stat } from 'node:fs/promises';
import path from 'node:path';
import {
  findRecordedKeptDigest,
  formatKeptIndex,
  KEPT_FILE_PATTERN,
  type KeptIndex,
  type LogFileNames,
  readKeptIndex,
} from '@colonnade/audit-log';
import { replaceFile, syncFolder } from '@colonnade/service-kit/replace-file';
import { FILE_MODE, inheritFileMode } from '../disk.ts';

/** The index on disk, and whether the log vouches for it. */
export type FolderState = {
  index: KeptIndex | undefined;
  /** Empty if there is no index. */
  digest: string;
  verdict: 'proven' | 'unproven' | 'tampered';
};

export function createKeptFolder(logPath: string, names: LogFileNames) {
  /** The result of `findRecordedKeptDigest`, which is remembered so that only this process can change it. */
  let recorded: { digest: string | undefined } | undefined;
  const promoteNextIndex = async () => {
    await rename(names.nextKeptIndex, names.keptIndex);
    await syncFolder(names.keptDir);
  };
  return {
    getRecordedDigest: () => recorded?.digest || undefined,
    /** Call this if another process may have written the log. */
    forget() {
      recorded = undefined;
    },
    /** Finishes an interrupted replacement, and compares the index with the log. */
    async read(): Promise<FolderState> {
      const next = await readKeptIndex(names.nextKeptIndex);
      let current = await readKeptIndex(names.keptIndex);
      recorded ??= { digest: await findRecordedKeptDigest(logPath, (current ?? next) !== undefined) };
      if (next !== undefined && next.digest === recorded.digest) {
        await promoteNextIndex();
        current = next;
      }
      const { index, digest = '' } = current ?? {};
      if (current !== undefined && index === undefined) return { index, digest, verdict: 'tampered' };
      if (recorded.digest === undefined) return { index, digest, verdict: 'unproven' };
      return { index, digest, verdict: recorded.digest === digest ? 'proven' : 'tampered' };
    },
    /** The folder is as open as the log's, because the files have their own permissions. */
    async create(): Promise<void> {
      if ((await mkdir(names.keptDir, { recursive: true, mode: 0o700 })) === undefined) return;
      await chmod(names.keptDir, ((await stat(names.dir)).mode & 0o2055) | 0o700);
      await syncFolder(names.dir);
    },
    /** @param record appends the digest to the log. Once it has, the new index is the valid one */
    async commit(index: KeptIndex, record: (digest: string) => Promise<void>): Promise<void> {
      const { text, digest } = formatKeptIndex(index);
      const draft = `${names.nextKeptIndex}.new`;
      await replaceFile(names.nextKeptIndex, text, { mode: FILE_MODE, draft });
      {
        await using handle = await open(names.nextKeptIndex);
        await inheritFileMode(handle, await stat(names.journal));
      }
      // If this fails, only the log can say whether the record was written.
      recorded = undefined;
      await record(digest);
      recorded = { digest };
      await promoteNextIndex();
    },
    /**
     * Removes the files that the index doesn't list. If the log doesn't vouch for the index, they may be the only
     * copies, so they are renamed instead.
     */
    async sweep({ index, verdict }: Pick<FolderState, 'index' | 'verdict'>): Promise<void> {
      const listed = new Set(index?.files.map(({ name }) => name));
      const entries = await readdir(names.keptDir).catch((error: NodeJS.ErrnoException) => {
        if (error.code !== 'ENOENT' && error.code !== 'ENOTDIR') throw error;
        return [];
      });
      for (const entry of entries) {
        const name = path.basename(entry, '.chain');
        const file = path.join(names.keptDir, entry);
        if (file === names.nextKeptIndex) await rm(file, { force: true });
        if (!KEPT_FILE_PATTERN.test(name) || listed.has(name)) continue;
        await (verdict === 'proven' ? rm(file, { force: true }) : rename(file, `${file}.unlisted`));
      }
    },
  };
}
