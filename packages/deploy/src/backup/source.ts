import { ColonnadeError } from '@colonnade/contracts';
import type { StateFolder } from './folders.ts';

/** Another backup got there first. That one reports its own result. */
export class BackupRunningError extends ColonnadeError {}

/** The operations that a backup needs, implemented for hosts and for Kubernetes. Each one throws on failure. */
export type BackupSource = AsyncDisposable & {
  /** Checks that every stream responds. @returns warnings about lost data */
  check(): Promise<string[]>;
  /** The host of the leading hook-runner, if known. */
  findLeader(): Promise<string | undefined>;
  /** Writes the estate and the streams into a folder. @returns warnings */
  saveServers(dir: string): Promise<string[]>;
  saveFolder(folder: StateFolder, file: string): Promise<void>;
};
