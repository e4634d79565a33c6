import { formatQuantity, type PartName, shortenList, type Vitals } from '@colonnade/contracts';
import type { HealthCheck, ProblemDefinition } from '../check.ts';
import type { BusEvidence } from '../evidence.ts';
import type { HealthFinding } from '../findings.ts';

const RESTART_PROBLEM = {
  name: 'restart',
  kind: 'service',
  needs: ['vitals'],
  when: 'a key, a certificate, a credentials file or the SQLite store is missing or damaged. [Recover it](../operate/troubleshooting.md#lost-files) before you restart the service',
  alert: 'FilesAreLost',
  summary: 'Do not restart @, because it has lost files that it needs to start.',
} as const satisfies ProblemDefinition;

export const lostFilesCheck: HealthCheck<BusEvidence> = {
  name: 'restart',
  defines: [RESTART_PROBLEM],
  run: ({ vitals }) => checkLostFiles(vitals),
};

/** Reports each process that has lost a file that its next start needs. */
function checkLostFiles(vitals: readonly Vitals[]): HealthFinding[] {
  return vitals.flatMap(({ service, host, lost_files: lost }): HealthFinding[] => {
    if (lost === undefined) return [];
    const about = `${service} on ${host}`;
    const problems = lost.files.map(({ path, fault }) => `${path} ${fault}`);
    const title = `Don't restart ${about}: it has lost ${formatQuantity(lost.count, 'file')} that it needs to start`;
    const detail = `${shortenList(problems, problems.length, lost.count).join('; ')}. The process still has the contents. Move any wrong or damaged file out of its folder, and run "kill -USR2 ${lost.pid}" on that host, or in its container, to write the missing ones back. Restart it once this problem is gone. If the folder is read-only or the change was deliberate, see docs/operate/troubleshooting.md#lost-files.`;
    return [
      {
        check: RESTART_PROBLEM.name,
        part: service as PartName,
        about,
        problem: { urgency: 'now', title, detail },
      },
    ];
  });
}
