import type { Part } from '../parts.ts';
import type { Folder } from './folders.ts';

/** What a backup needs from hosts or from Kubernetes. Each function throws if it fails. */
export type Source = AsyncDisposable & {
  /** Asks for every stream. */
  check(): Promise<unknown>;
  /** The host of the hook-runner that leads, if that is known. */
  findLeader?(): Promise<string | undefined>;
  /** Stops some parts until the result is disposed of, or this process dies. */
  pause(parts: readonly Part[]): Promise<AsyncDisposableStack>;
  /** Writes the estate and the streams into a folder. */
  saveServers(dir: string): Promise<void>;
  saveFolder(folder: Folder, file: string): Promise<void>;
  /** Tells `doctor` the moment of the last backup. */
  remember(moment: string): Promise<unknown>;
  /** Tells `colonnade health` that moment. */
  noteBackup(moment: string): Promise<unknown>;
  untilReady(parts: readonly Part[]): Promise<void>;
};
