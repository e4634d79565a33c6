import type { HealthCheck, ProblemDefinition } from '../check.ts';
import type { BusEvidence } from '../evidence.ts';

const CORRUPT_STORE_PROBLEM = {
  name: 'corrupt_store',
  kind: 'service',
  needs: ['vitals'],
  when: "SQLite has found the store's file corrupt. The problem lasts until the file is replaced or the services restart, even if most requests still work",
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
  run: ({ vitals }) =>
    vitals.some(({ is_store_corrupt }) => is_store_corrupt) ? [{ about: 'the store', problem: PROBLEM }] : [],
};
