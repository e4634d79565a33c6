// Predicts whether the limit on the number of rotated files will delete them before their configured age.
import { stat } from 'node:fs/promises';
import { namesOf, timeOfStamp } from '@colonnade/audit-log';
import type { OwnVitals } from '@colonnade/contracts';
import type { AuditSinkConfig } from '../config.ts';

type Limits = Pick<AuditSinkConfig, 'logMaxAgeDays' | 'logMaxBackups' | 'logMaxSizeMb'>;
type Found = Pick<OwnVitals, 'audit_shortfall'>;

const DAY_MS = 86_400_000;
const MIB = 1024 * 1024;
/** A shorter history may be just one import or load test, so it counts only once most of the files are used. */
const LEAST_DAYS = 7;
const MOST_FILES = 0.8;
const RECENT_DAYS = 30;
/** The advice leaves room for growth, so that the warning doesn't return right away. */
const HEADROOM = 1.25;
const WITH_JOURNAL = 1.15;

export async function readShortfall(config: Limits & { logPath: string }): Promise<Found> {
  if (config.logPath === '-') return {};
  try {
    const rotated = await namesOf(config.logPath).list();
    const ages = rotated.map(({ stamp }) => (Date.now() - timeOfStamp(stamp)) / DAY_MS);
    return predictShortfall(config, ages, (await stat(config.logPath)).size);
  } catch (thrown) {
    // The writer reports a log that it can't reach, and the other vitals must still be sent.
    if ((thrown as NodeJS.ErrnoException).syscall !== undefined) return {};
    throw thrown;
  }
}

/** @param ages the days since each file was rotated, oldest first */
export function predictShortfall(limits: Limits, ages: readonly number[], activeBytes: number): Found {
  const { logMaxAgeDays: wanted, logMaxBackups: files, logMaxSizeMb } = limits;
  const past = ages.filter((age) => age > 0);
  const [oldest] = past;
  if (files === 0 || oldest === undefined) return {};
  if (oldest < LEAST_DAYS && past.length < Math.max(2, MOST_FILES * files)) return {};
  const fileBytes = logMaxSizeMb * MIB;
  const rateSince = (days: number) =>
    (past.filter((age) => age < days).length + activeBytes / fileBytes) / days;
  // The average of a long history would hide that the fleet has just grown.
  const perDay = Math.max(rateSince(oldest), rateSince(past.findLast((age) => age >= RECENT_DAYS) ?? oldest));
  if (perDay * wanted <= files) return {};
  const needed = Math.ceil(perDay * wanted * HEADROOM);
  return {
    audit_shortfall: {
      days: Math.floor(files / perDay),
      wanted_days: wanted,
      needed_files: needed,
      needed_gib: Math.ceil((needed * logMaxSizeMb * WITH_JOURNAL) / 1024),
    },
  };
}
