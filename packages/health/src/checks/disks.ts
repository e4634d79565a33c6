import {
  buildMissingEvidenceFinding,
  HEALTH_CHECKS,
  type HealthFinding,
  type PartName,
  type Vitals,
} from '@colonnade/contracts';
import type { HealthEvidence } from './evidence.ts';

const MIB = 1024 * 1024;
const FULL_BYTES = 16 * MIB;

type DiskSpace = { freeBytes: number; totalBytes: number };

export function checkDisks(vitals: readonly Vitals[]): HealthFinding[] {
  const findings = vitals.flatMap(({ service, host, disks }) =>
    disks.map(({ folder, free_bytes: freeBytes, total_bytes: totalBytes }) => ({
      ...checkDisk(`${service} on ${host}`, folder, { freeBytes, totalBytes }),
      part: service as PartName,
    })),
  );
  return [...new Map(findings.map((finding) => [finding.about, finding])).values()];
}

export async function checkStoreDisk({ store }: HealthEvidence): Promise<HealthFinding[]> {
  const disk = await store.readDiskSpace?.();
  return disk ? [checkDisk('MongoDB', "the primary's dbPath", disk)] : [];
}

/**
 * Reports a disk only if it is both mostly full and low on free bytes. Either test alone would raise false alarms on
 * very large or very small disks.
 */
function checkDisk(about: string, folder: string, { freeBytes, totalBytes }: DiskSpace): HealthFinding {
  const used = totalBytes === 0 ? 0 : 1 - freeBytes / totalBytes;
  if (used < HEALTH_CHECKS.disk.limits.usedShare || freeBytes >= HEALTH_CHECKS.disk.limits.freeBytes)
    return { check: 'disk', about, used };
  const problem = {
    urgency: freeBytes < FULL_BYTES ? 'now' : 'soon',
    title: `The disk of ${about} has ${Math.floor(freeBytes / MIB)} MiB free`,
    detail: `Free up space on the file system of ${folder}, or enlarge it.`,
  } as const;
  return { check: 'disk', about, used, problem };
}

/** Reports the folders and certificate files that a process could not examine. */
export function checkUnreadablePaths(
  vitals: readonly Pick<Vitals, 'service' | 'host' | 'unreadable'>[],
): HealthFinding[] {
  return vitals.flatMap(({ service, host, unreadable = [] }) =>
    unreadable.map(({ path, cause }) =>
      buildMissingEvidenceFinding(
        `${path} of ${service} on ${host}`,
        `Check that it exists and that ${service} can read it. Cause: ${cause}`,
      ),
    ),
  );
}
