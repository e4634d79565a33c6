import { statSync } from 'node:fs';
import { open } from 'node:fs/promises';
import path from 'node:path';
import {
  createStateFile,
  listStateDir,
  openStateDir,
  readStateFile,
  removeStateFile,
  replaceStateFile,
  toStateError,
} from './files.ts';
import type { KmsStateStore } from './state.ts';

/** Stores the state under `dir`, one file per entry. The file system settles races between processes. */
export function createFolderState(dir: string): KmsStateStore {
  const locate = (name: string) => path.join(dir, name);
  const stat = (name: string) => statSync(locate(name), { throwIfNoEntry: false });
  return {
    locate,
    open: (group) => openStateDir(locate(group)),
    refresh: async () => {},
    settle: async () => {},
    list: (group) => listStateDir(locate(group)),
    read: (name, schema) => readStateFile(locate(name), schema),
    create: (name, schema, content) => createStateFile(locate(name), schema, content),
    replace: (name, schema, content) => replaceStateFile(locate(name), schema, content),
    remove: (name) => removeStateFile(locate(name)),
    readCounter: (name) => stat(name)?.size ?? 0,
    async has(name) {
      try {
        if (stat(name) !== undefined) return true;
        // A missing folder must not be mistaken for "nothing is revoked".
        statSync(path.dirname(locate(name)));
        return false;
      } catch (error) {
        throw toStateError(error);
      }
    },
    async addToCounter(name, amount) {
      try {
        await using handle = await open(locate(name), 'a', 0o600);
        await handle.write(Buffer.alloc(amount, '.'));
        await handle.datasync();
      } catch (error) {
        throw toStateError(error);
      }
    },
  };
}
