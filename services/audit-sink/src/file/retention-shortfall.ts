// Predicts whether the limit on the number of rotated files will delete them before their configured age.
import { stat } from 'node:fs/promises';
import { getLogFileNames, parseRotationStamp } from '@colonnade/audit-log';
import type { ServiceVitals } from '@colonnade/contracts';
import { DAY_MS } from '@colonnade/contracts/time';
import type { AuditSinkConfig } from '../config.ts';

type Limits = Pick<AuditSinkConfig, 'logMaxAgeDays' | 'logMaxBackups' | 'logMaxSizeMb'>;
type ShortfallVitals = Pick<ServiceVitals, 'audit_shortfall'>;

const MIB = 1024 * 1024;
/** A shorter history may be just one import or load test, so it counts only once most of the files are used. */
const MIN_HISTORY_DAYS = 7;
const MIN_USED_FILES_RATIO = 0.8;
const RECENT_DAYS = 30;
/** The advice leaves room for growth, so that the warning doesn't return right away. */
const HEADROOM = 1.25;
const JOURNAL_SIZE_FACTOR = 1.15;

export async function readRetentionShortfall(config: Limits & { logPath: string }): Promise<ShortfallVitals> {
  if (config.logPath === '-') return {};
  try {
    const rotated = await getLogFileNames(config.logPath).listRotated();
    const ages = rotated.map(({ stamp }) => (Date.now() - parseRotationStamp(stamp)) / DAY_MS);
    return predictRetentionShortfall(config, ages, (await stat(config.logPath)).size);
  } catch (error) {
    // The writer reports a log that it can't reach, and the other vitals must still be sent.
    if ((error as NodeJS.ErrnoException).syscall !== undefined) return {};
    throw error;
  }
}

/** @param ages the days since each file was rotated, oldest first */
export function predictRetentionShortfall(
  limits: Limits,
  ages: readonly number[],
  activeBytes: number,
): ShortfallVitals {
  const { logMaxAgeDays: desiredDays, logMaxBackups: maxFiles, logMaxSizeMb } = limits;
  const pastAges = ages.filter((age) => age > 0);
  const [oldest] = pastAges;
  if (maxFiles === 0 || oldest === undefined) return {};
  if (oldest < MIN_HISTORY_DAYS && pastAges.length < Math.max(2, MIN_USED_FILES_RATIO * maxFiles)) return {};
  const fileBytes = logMaxSizeMb * MIB;
  const rateSince = (days: number) =>
    (pastAges.filter((age) => age < days).length + activeBytes / fileBytes) / days;
  // The average of a long history would hide that the fleet has just grown.
  const filesPerDay = Math.max(
    rateSince(oldest),
    rateSince(pastAges.findLast((age) => age >= RECENT_DAYS) ?? oldest),
  );
  if (filesPerDay * desiredDays <= maxFiles) return {};
  const neededFiles = Math.ceil(filesPerDay * desiredDays * HEADROOM);
  return {
    audit_shortfall: {
      days: Math.floor(maxFiles / filesPerDay),
      wanted_days: desiredDays,
      needed_files: neededFiles,
      needed_gib: Math.ceil((neededFiles * logMaxSizeMb * JOURNAL_SIZE_FACTOR) / 1024),
    },
  };
}
