// The writer's connection can still read an estate file that has been deleted.
import { existsSync, mkdirSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { dirname } from 'node:path';
import { REPLACED_FILE_FAULTS } from '@colonnade/contracts/basics';
import { syncFolder } from '@colonnade/service-kit/replace-file';
import type { NeededFile } from '@colonnade/service-kit/restart';
import type { Db } from './connection.ts';

/** Never opens the file, because closing it again would drop the locks of this process's connections. */
export function watchEstateFile(path: string, writeBack: () => Promise<void>): NeededFile {
  const openedInode = statSync(path).ino;
  let rescuedInode: number | undefined;
  return {
    path,
    findProblem() {
      if (!existsSync(path)) return 'is missing';
      const { ino } = statSync(path);
      if (ino !== openedInode) return ino === rescuedInode ? undefined : REPLACED_FILE_FAULTS.store;
      return existsSync(`${path}-wal`) ? undefined : 'is damaged, because it has lost its -wal file';
    },
    async writeBack() {
      await writeBack();
      rescuedInode = statSync(path).ino;
    },
  };
}

/** Copies the open estate to its path, which must be free. The connection stays on the lost file and refuses writes. */
export async function recreateLostEstateFile(db: Db, path: string): Promise<void> {
  const tempPath = `${path}.${process.pid}.new`;
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
  try {
    writeFileSync(tempPath, '', { mode: 0o600 });
    db.run('VACUUM INTO ?', tempPath);
    {
      await using tempFile = await open(tempPath);
      await tempFile.sync();
    }
    // Someone may have moved the original back while it was being copied.
    if (existsSync(path)) return;
    // SQLite would apply the lost file's log to the copy, whose pages differ.
    for (const suffix of ['-wal', '-shm']) rmSync(path + suffix, { force: true });
    renameSync(tempPath, path);
    await syncFolder(dirname(path));
  } finally {
    rmSync(tempPath, { force: true });
  }
}
