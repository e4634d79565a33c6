import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { ColonnadeError } from '@colonnade/contracts';
import { getErrorMessage } from '../text.ts';
import type { TrackedSalt } from './salt-news.ts';
import type { TrackedProblem } from './track.ts';

export const NOTIFY_STATE_FILE = 'notify-state.json';
/** Room for several hundred problems. */
const RESERVED_BYTES = 256 * 1024;

/** The watcher's state between checks. It contains no secrets. */
export type NotifyState = {
  /** Rises with every write, to tell the newest copy. */
  serial: number;
  /** The digest of the command that the first message went through. */
  announcedCommand?: string;
  /** The digest of a command that fails, and the number of checks since it first did. */
  failure?: { command: string; checks: number } | undefined;
  problems: TrackedProblem[];
  salt?: TrackedSalt;
};

export type NotifyStateStore = {
  /** Returns every stored copy. One that is missing or damaged does no harm. */
  read(): Promise<readonly string[]>;
  /** @throws ColonnadeError `unavailable` */
  save(text: string): Promise<void>;
};

export async function readState(store: NotifyStateStore): Promise<NotifyState> {
  const copies = (await store.read()).flatMap((text): NotifyState[] => {
    try {
      const state = JSON.parse(text);
      return Number.isInteger(state.serial) && Array.isArray(state.problems) ? [state] : [];
    } catch {
      return [];
    }
  });
  return copies.sort((a, b) => b.serial - a.serial)[0] ?? { serial: 0, problems: [] };
}

export function writeState(store: NotifyStateStore, state: NotifyState): Promise<void> {
  state.serial += 1;
  return store.save(JSON.stringify(state));
}

/**
 * Keeps a copy in each folder, and needs only one of them to work. The files are padded and overwritten in place, which
 * takes no new space, so the copy on a full disk stays current for a reboot. A folder in memory covers a file system
 * that copies on write, a disk that was full from the start, and a write that is cut short.
 */
export function openFileStateStore(dirs: readonly string[]): NotifyStateStore {
  const files = dirs.map((dir) => path.join(dir, NOTIFY_STATE_FILE));
  return {
    read: async () => files.map((file) => tryRead(file).toString()),
    async save(text) {
      const errors = files.flatMap((file) => {
        const bytes = Buffer.alloc(
          Math.max(RESERVED_BYTES, Buffer.byteLength(text), tryRead(file).length),
          ' ',
        );
        bytes.write(text);
        try {
          writeFileSync(file, bytes, { flag: existsSync(file) ? 'r+' : 'w', mode: 0o600, flush: true });
          return [];
        } catch (error) {
          return `${file}: ${getErrorMessage(error)}`;
        }
      });
      if (errors.length === files.length)
        throw new ColonnadeError('unavailable', `cannot save what has been reported: ${errors.join('; ')}`);
    },
  };
}

function tryRead(file: string): Buffer {
  try {
    return readFileSync(file);
  } catch {
    return Buffer.alloc(0);
  }
}
