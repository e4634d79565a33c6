import type { Instance } from '../installation.ts';
import type { Part } from '../parts.ts';
import type { Files } from '../text.ts';

/** A trial keeps its files here, in memory. The folder `config` takes the place of the part's own. */
export const TRIAL_DIR = '/run/colonnade-trial';

/** What starts the parts on a host. Most functions return commands for its shell. A `name` is that of `nameOf`. */
export type Runtime = {
  /** The files that describe a process, by absolute path. `code` is the folder of the release. */
  files(process: Omit<Instance, 'host'>, code: string): Files;
  /** What of these files concerns the part, if they describe others too. It restarts when this changes. */
  definition?(process: Omit<Instance, 'host'>): object;
  /** `USER:GROUP` of the part's files. */
  owner(part: Part): string;
  /** Makes the host read those files. */
  load(part: Part): string;
  /** Starts the part with the present files, now and at each boot. */
  restart(name: string): string;
  /** Sends SIGHUP, so that the running part reads its files again. */
  reload?(name: string): string;
  start(name: string): string;
  stop(name: string): string;
  /** Stops a process permanently, even if the host's files no longer describe it. */
  remove(name: string): string;
  log(name: string): string;
  /** Runs the `start` of a trial once, with the account and sandbox of a part. `run` prints its output, and fails with it. */
  trial(part: Part, code: string): { files: Files; load: string; run: string };
};
