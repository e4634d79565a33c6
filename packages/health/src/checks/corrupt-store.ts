import type { HealthCheck, ProblemDefinition } from '../check.ts';
import type { BusEvidence } from '../evidence.ts';

const CORRUPT_STORE_PROBLEM = {
  name: 'corrupt_store',
  kind: 'service',
  needs: ['vitals'],
  when: "a service or the last backup has found SQLite's file corrupt, even if most requests still work. A service remembers this until it restarts or the file is replaced. Only a backup reads every record",
  alert: 'StoreIsCorrupt',
  summary: 'The file of @ is corrupt.',
  remedy:
    'Check the disk, and then [restore the newest backup](../operate/backup.md). Restarting the services does not repair the file.',
} as const satisfies ProblemDefinition;

const PROBLEM = {
  urgency: 'now',
  title: 'The store is corrupt',
  detail:
    'A restart does not repair it. Check the disk, and then restore the newest backup with "colonnade backup restore".',
} as const;

export const corruptStoreCheck: HealthCheck<BusEvidence> = {
  name: 'corrupt_store',
  part: 'store',
  defines: [CORRUPT_STORE_PROBLEM],
  run({ vitals, notes }) {
    const { failure, runFailure } = notes.lastBackup ?? {};
    const isCorrupt =
      vitals.some(({ is_store_corrupt }) => is_store_corrupt) ||
      [failure, runFailure].some((failed) => failed && isAboutCorruptStore(failed.reason));
    return isCorrupt ? [{ about: 'the store', problem: PROBLEM }] : [];
  },
};

/** A backup that fails its own check says nothing about the store. */
const isAboutCorruptStore = (reason: string): boolean =>
  /the estate file is (?:corrupt|not a database)/u.test(reason) && !reason.includes('failed the check of');
