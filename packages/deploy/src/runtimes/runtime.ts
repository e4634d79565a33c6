import type { Part } from '../parts.ts';
import type { Files } from '../text.ts';

/** A trial keeps its files here, in memory. The folder `config` takes the place of the part's own. */
export const TRIAL_DIR = '/run/colonnade-trial';

/** What starts the parts on a host. Most functions return commands for its shell. */
export type Runtime = {
  /** The files that describe a part, by absolute path. `code` is the folder of the release. */
  files(part: Part, code: string): Files;
  /** What of these files concerns the part, if they describe others too. It restarts when this changes. */
  definition?(part: Part): object;
  /** `USER:GROUP` of the part's files. */
  owner(part: Part): string;
  /** Makes the host read those files. */
  load(part: Part): string;
  /** Starts the part with the present files, now and at each boot. */
  restart(part: Part): string;
  /** Sends SIGHUP, so that the running part reads its files again. */
  reload?(part: Part): string;
  start(part: Part): string;
  stop(part: Part): string;
  /** Stops the part for good. */
  remove(part: Part): string;
  log(part: Part): string;
  /** Runs the `start` of a trial once, with the account and sandbox of a part. `run` prints its output, and fails with it. */
  trial(part: Part, code: string): { files: Files; load: string; run: string };
};
