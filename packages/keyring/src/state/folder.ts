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
  stateFault,
} from './files.ts';
import type { State } from './state.ts';

/** Stores the state under `dir`, one file per entry. The file system settles races between processes. */
export function folderState(dir: string): State {
  const place = (name: string) => path.join(dir, name);
  const stat = (name: string) => statSync(place(name), { throwIfNoEntry: false });
  return {
    place,
    open: (group) => openStateDir(place(group)),
    refresh: async () => {},
    settle: async () => {},
    list: (group) => listStateDir(place(group)),
    read: (name, schema) => readStateFile(place(name), schema),
    create: (name, schema, content) => createStateFile(place(name), schema, content),
    replace: (name, schema, content) => replaceStateFile(place(name), schema, content),
    remove: (name) => removeStateFile(place(name)),
    total: (name) => stat(name)?.size ?? 0,
    async has(name) {
      try {
        if (stat(name) !== undefined) return true;
        // A missing folder must not be mistaken for "nothing is revoked".
        statSync(path.dirname(place(name)));
        return false;
      } catch (thrown) {
        throw stateFault(thrown);
      }
    },
    async add(name, amount) {
      try {
        await using handle = await open(place(name), 'a', 0o600);
        await handle.write(Buffer.alloc(amount, '.'));
        await handle.datasync();
      } catch (thrown) {
        throw stateFault(thrown);
      }
    },
  };
}
