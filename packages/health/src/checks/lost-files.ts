import { formatQuantity, type PartName, shortenList, type Vitals } from '@colonnade/contracts';
import { isReplacedFile } from '@colonnade/contracts/basics';
import type { HealthCheck, ProblemDefinition } from '../check.ts';
import type { BusEvidence } from '../evidence.ts';
import type { HealthFinding } from '../findings.ts';

const RESTART_PROBLEM = {
  name: 'restart',
  kind: 'service',
  needs: ['vitals'],
  when: 'a key, a certificate, a credentials file or the SQLite store is missing, damaged or replaced. [Recover it](../operate/troubleshooting.md#lost-files) before you restart the service',
  alert: 'FilesAreLost',
  summary: 'Do not restart @ before you check its health, because its files were lost or replaced.',
  remedy:
    "Don't restart the service yet, because it may hold the only copy. [Have it write the files back](../operate/troubleshooting.md#lost-files), unless you have just put the real ones in place yourself.",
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
    const writeBack = `run "kill -USR2 ${lost.pid}" on that host, or in its container, to write the missing ones back. Restart it once this problem is gone`;
    // A process that started on an empty folder holds the wrong files, and can't tell.
    const { title, advice } = lost.files.some(isReplacedFile)
      ? {
          title: `The files of ${about} were replaced while it was running`,
          advice: `If it started with missing or wrong data and you have put the real files back, leave them in place and restart it. Otherwise don't restart, because the process may have the only copy: move the replacements to a safe place, and ${writeBack}`,
        }
      : {
          title: `Don't restart ${about}: it has lost ${formatQuantity(lost.count, 'file')} that it needs to start`,
          advice: `The process still has the contents. Move any damaged file to a safe place, and ${writeBack}`,
        };
    const detail = `${shortenList(problems, problems.length, lost.count).join('; ')}. ${advice}. If the folder is read-only or the change was deliberate, see docs/operate/troubleshooting.md#lost-files.`;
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
