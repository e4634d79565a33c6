/**
 * The result of inspecting a node. It uses ages instead of timestamps, so that two machines' clocks are never compared.
 */
export type NodeFacts = {
  /** The file at destCAPath, or undefined if it does not exist. */
  ca: { hash: string; ageMs: number } | undefined;
  /** The hash of the `writeKey` file. */
  keyHash: string | undefined;
  /**
   * The location of the static pod's manifest, and the time since it was moved there. `both` means that someone created
   * a new manifest while ours was parked.
   */
  manifest: { where: 'in-place' | 'parked' | 'both' | 'missing'; ageMs: number };
  /** The reason that an API server started from the manifest would not read the file. */
  unread?: string | undefined;
  /** The other files in the manifest's folder that define the same pod. */
  rivals?: readonly string[];
  /** The API server's container logs, one for each start, with the time since they were last written. */
  logs?: readonly { path: string; ageMs: number }[];
  /** The path of the log that the latest rollback saved. */
  savedLog?: string | undefined;
  /** The running kube-apiserver processes. There may be two while one is shutting down. */
  processes: readonly ApiServerProcess[];
  /** Whether a restorer is set up to put the manifest back without the rotator's help, even after a reboot. */
  armed: boolean;
  /** The node has neither systemd nor cron, so no restorer can be armed. */
  lacksTimer?: true;
  journal: NodeJournal | undefined;
  journalAgeMs?: number | undefined;
  /** The journal of the most recently finished work. */
  lastJournal?: NodeJournal | undefined;
};

export type ApiServerProcess = {
  /** Combines the boot ID, PID and start time, so it is unique even if the clock changes. */
  id: string;
  ageMs: number;
  /** The reason that this process does not read the file. */
  unread?: string | undefined;
};

export type StepFailure = { step: string; output: string };

/** The record kept on a node while work on it is unfinished, so that the next rotator can resume that work. */
export type NodeJournal = {
  version: 1;
  /** `back` means that the old CA is being restored. */
  phase: 'forward' | 'back';
  /** The SHA-256 of the bundle being installed. */
  target: string;
  /** The SHA-256 of the original file, which is backed up next to the journal, or `none` if there was no file. */
  previous: string;
  /** The processes that were running when work started. */
  oldProcesses: readonly string[];
  /** How many times the manifest has been parked in this phase. */
  parks: number;
  /** How the API server picks up the file. Defaults to `restart`. */
  apply?: 'restart' | 'reload';
  /** The path of the file being installed, in case the spec changes in the meantime. */
  file?: string;
  /** The failure that caused the rollback. */
  failure?: StepFailure;
  /** The attempt that failed, if it is known. */
  attempt?: string;
  /** The later attempt for which the rollback was started over. */
  resumed?: string;
  /** Whether the rollback could annotate the manifest, or undefined if it has not tried. */
  annotated?: boolean;
};

export const MISSING_FILE_HASH = 'none';

export function getNodeCaHash(facts: NodeFacts): string {
  return facts.ca?.hash ?? MISSING_FILE_HASH;
}

/** Returns the time since the manifest, the file or the journal last changed. Timeouts count from then. */
export function getMsSinceChange({ manifest, ca, journalAgeMs }: NodeFacts): number {
  return Math.min(...[manifest.ageMs, ca?.ageMs, journalAgeMs].filter((ms) => ms !== undefined));
}

/**
 * @returns undefined if the string is not a valid journal, in which case the caller relies on the node's other facts
 */
export function parseJournal(text: string): NodeJournal | undefined {
  let parsed: unknown;
  try {
    parsed = JSON.parse(text);
  } catch {
    return undefined;
  }
  const journal = parsed as Partial<NodeJournal> | null;
  if (typeof journal !== 'object' || journal === null || journal.version !== 1) return undefined;
  const { phase, target, previous, oldProcesses, parks, apply = 'restart', file = '' } = journal;
  if (phase !== 'forward' && phase !== 'back') return undefined;
  if (typeof target !== 'string' || typeof previous !== 'string' || typeof parks !== 'number')
    return undefined;
  if ((apply !== 'restart' && apply !== 'reload') || typeof file !== 'string') return undefined;
  if (!Array.isArray(oldProcesses) || oldProcesses.some((id) => typeof id !== 'string')) return undefined;
  return journal as NodeJournal;
}
