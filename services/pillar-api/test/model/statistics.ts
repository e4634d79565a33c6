import type { PlayedStep } from './play.ts';

export type Statistics = ReturnType<typeof createStatistics>;

export function createStatistics() {
  const startMs = Date.now();
  const startCpu = process.cpuUsage();
  const total = { steps: 0, accepted: 0 };
  const kinds = new Map<string, typeof total>();
  const checks = new Map<string, number>();
  const formatShare = ({ steps, accepted }: typeof total) =>
    `${Math.round((100 * accepted) / steps)}% of ${steps}`;
  const formatList = <T>(map: Map<string, T>, format: (value: T) => string) =>
    [...map]
      .map(([name, value]) => `${name} ${format(value)}`)
      .sort()
      .join(', ');
  return {
    total,
    checks,
    countStep({ kind, isAccepted }: PlayedStep): void {
      const ofKind = kinds.get(kind) ?? { steps: 0, accepted: 0 };
      kinds.set(kind, ofKind);
      for (const counts of [total, ofKind]) {
        counts.steps += 1;
        counts.accepted += Number(isAccepted);
      }
    },
    countCheck: (what: string) => void checks.set(what, (checks.get(what) ?? 0) + 1),
    summarize(): string[] {
      const { user, system } = process.cpuUsage(startCpu);
      const perSecond = ((1000 * total.steps) / (Date.now() - startMs)).toFixed(1);
      const cpuMs = Math.round((user + system) / 1000 / total.steps);
      return [
        `${formatShare(total)} steps succeeded, at ${perSecond} steps per second and ${cpuMs} ms of CPU time each`,
        `succeeded: ${formatList(kinds, formatShare)}`,
        `compared: ${formatList(checks, String)}`,
      ];
    },
  };
}
