import type { PartName, Vitals } from '@colonnade/contracts';
import type { HealthCheck, ProblemDefinition } from '../check.ts';
import type { HealthEvidence } from '../evidence.ts';
import { buildMissingEvidenceFinding, type HealthFinding } from '../findings.ts';

export const DISK_PROBLEM = {
  name: 'disk',
  kind: 'service',
  needs: ['vitals', 'store'],
  limits: { usedShare: 0.7, freeBytes: 2 * 1024 ** 3 },
  when: "the disk used by the SQLite store, MongoDB's primary, the audit log, crypto-kms or hook-runner is {usedShare} full and has less than {freeBytes} free",
  alert: 'DiskFills',
  summary: 'The disk used by @ is nearly full.',
  remedy:
    'Free up space or enlarge the disk, and then [limit what grows over time](../operate/capacity.md#what-grows-over-time).',
} as const satisfies ProblemDefinition;

export const disksCheck: HealthCheck = {
  name: 'disk',
  defines: [DISK_PROBLEM],
  run: ({ vitals }) => checkDisks(vitals),
};

export const unreadablePathsCheck: HealthCheck = {
  name: 'unknown',
  run: ({ vitals }) => checkUnreadablePaths(vitals),
};

export const storeDiskCheck: HealthCheck = {
  name: 'disk',
  part: 'store',
  skipWithout: ['store'],
  run: checkStoreDisk,
};

const MIB = 1024 * 1024;
const FULL_BYTES = 16 * MIB;

type DiskSpace = { freeBytes: number; totalBytes: number };

export function checkDisks(vitals: readonly Vitals[]): HealthFinding[] {
  const isOnlyHost = new Set(vitals.map(({ host }) => host)).size === 1;
  const findings = vitals.flatMap(({ service, host, disks }) =>
    disks.map(({ folder, free_bytes: freeBytes, total_bytes: totalBytes }) => ({
      ...checkDisk(`${service} on ${host}`, folder, { freeBytes, totalBytes }),
      part: service as PartName,
      disk: { host, totalBytes, isOnlyHost },
    })),
  );
  return [...new Map(findings.map((finding) => [finding.about, finding])).values()];
}

async function checkStoreDisk({ store }: HealthEvidence): Promise<HealthFinding[]> {
  const disk = await store.readDiskSpace?.();
  return disk ? [checkDisk('MongoDB', "the primary's dbPath", disk)] : [];
}

/**
 * Reports a disk only if it is both mostly full and low on free bytes. Either test alone would raise false alarms on
 * very large or very small disks.
 */
function checkDisk(about: string, folder: string, { freeBytes, totalBytes }: DiskSpace): HealthFinding {
  const usedShare = totalBytes === 0 ? 0 : 1 - freeBytes / totalBytes;
  if (usedShare < DISK_PROBLEM.limits.usedShare || freeBytes >= DISK_PROBLEM.limits.freeBytes)
    return { check: DISK_PROBLEM.name, about, usedShare };
  const problem = {
    urgency: freeBytes < FULL_BYTES ? 'now' : 'soon',
    title: `The disk of ${about} has ${Math.floor(freeBytes / MIB)} MiB free`,
    detail: `Free up space on the file system of ${folder}, or enlarge it.`,
  } as const;
  return { check: DISK_PROBLEM.name, about, usedShare, problem };
}

/** Reports the folders and certificate files that a process could not examine. */
function checkUnreadablePaths(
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
