import type { Part } from '../parts.ts';
import type { StateFolder } from './folders.ts';

/** The operations that a backup needs, implemented for hosts and for Kubernetes. Each one throws on failure. */
export type BackupSource = AsyncDisposable & {
  /** Checks that every stream responds. @returns warnings about lost data */
  check(): Promise<string[]>;
  /** The host of the leading hook-runner, if known. */
  findLeader(): Promise<string | undefined>;
  /** Stops some parts until the result is disposed of, or this process dies. */
  pause(parts: readonly Part[]): Promise<AsyncDisposableStack>;
  /** Writes the estate and the streams into a folder. */
  saveServers(dir: string): Promise<void>;
  saveFolder(folder: StateFolder, file: string): Promise<void>;
  /** Records the time of the last backup for `doctor`. */
  recordForDoctor(timestamp: string): Promise<unknown>;
  waitUntilReady(parts: readonly Part[]): Promise<void>;
};
