import { formatQuantity, type HealthFinding, type PartName, type Vitals } from '@colonnade/contracts';

/** Reports each process that has lost a file that its next start needs. */
export function checkLostFiles(vitals: readonly Vitals[]): HealthFinding[] {
  return vitals.flatMap(({ service, host, lost_files: lost }): HealthFinding[] => {
    if (lost === undefined) return [];
    const about = `${service} on ${host}`;
    const problems = lost.files.map(({ path, fault }) => `${path} ${fault}`);
    if (lost.count > problems.length) problems.push(`and ${lost.count - problems.length} more`);
    const title = `Don't restart ${about}: it has lost ${formatQuantity(lost.count, 'file')} that it needs to start`;
    const detail = `${problems.join('; ')}. The process still has the contents. Move any wrong or damaged file out of its folder, and run "kill -USR2 ${lost.pid}" on that host, or in its container, to write the missing ones back. Restart it once this problem is gone. If the folder is read-only or the change was deliberate, see docs/operate/troubleshooting.md#lost-files.`;
    return [
      { check: 'restart', part: service as PartName, about, problem: { urgency: 'now', title, detail } },
    ];
  });
}
