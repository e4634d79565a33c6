import { LIMITS, type Vitals } from '@colonnade/contracts';
import { FILLING, type Finding } from './finding.ts';

const MIB = 1024 * 1024;
const FULL_BYTES = 16 * MIB;

/** The disks that services write to. A large disk may be mostly full, and a small one has never much room: both must hold. */
export function judgeDisks(vitals: readonly Vitals[]): Finding[] {
  const all = vitals.flatMap(({ service, host, disks }) =>
    disks.map((disk) => [`${service} on ${host}`, disk] as const),
  );
  return Array.from(new Map(all), ([about, { folder, free_bytes: free, total_bytes: total }]): Finding => {
    const used = total === 0 ? 0 : 1 - free / total;
    if (used < FILLING || free >= LIMITS.freeDiskBytes) return { check: 'disk', about, used };
    const problem = {
      urgency: free < FULL_BYTES ? 'now' : 'soon',
      title: `The disk of ${about} has ${Math.floor(free / MIB)} MiB free`,
      detail: `Free space on the file system of ${folder}, or enlarge it.`,
    } as const;
    return { check: 'disk', about, used, problem };
  });
}
