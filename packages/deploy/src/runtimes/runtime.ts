import type { Instance } from '../installation.ts';
import type { Part } from '../parts.ts';
import type { FileMap } from '../text.ts';

/** A trial keeps its files in this in-memory folder. Its `config` subfolder replaces the part's own. */
export const TRIAL_RUN_DIR = '/run/colonnade-trial';

/**
 * Starts and stops the parts on a host. Most methods return shell commands, and each `name` comes from
 * `getInstanceName`.
 */
export type HostRuntime = {
  /** The files that describe a process, by absolute path. */
  files(process: Omit<Instance, 'host'>, releaseDir: string): FileMap;
  /**
   * The portion of those files that applies to this process, if they also describe others. The process restarts when
   * this changes.
   */
  definition?(process: Omit<Instance, 'host'>): object;
  /** The owner of the part's files, as `USER:GROUP`. */
  owner(part: Part): string;
  /** Makes the host load the definitions from `files`. */
  load(part: Part): string;
  /** Starts the part with the current files, now and at each boot. */
  restart(name: string): string;
  signal?(name: string, signal: 'HUP' | 'USR2'): string;
  /** Succeeds if the process is running, whether or not it works. */
  isRunning(name: string): string;
  /** Prints the ID of the process on the host, if it is running. */
  readPid(name: string): string;
  /** Ends a running process as a crash would, so that it is started again. */
  kill(name: string, pid: string): string;
  start(name: string): string;
  stop(name: string): string;
  /** Stops a process permanently, even if the host's files no longer describe it. */
  remove(name: string): string;
  log(name: string): string;
  /** Runs the Node.js program on standard input where it sees the part's state folder, even if the part is down. */
  runNode(part: Part): string;
  /** Runs the shell script on standard input with the part's account, and logs none of its output. */
  runShell(part: Part, releaseDir: string): string;
  /**
   * Runs a trial's `start` script once, with the part's account and sandbox. `run` prints the script's output, and
   * fails if the script fails.
   */
  trial(part: Part, releaseDir: string): { files: FileMap; load: string; run: string };
};
