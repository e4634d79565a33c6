import type { HealthCheck, ProblemDefinition } from '../check.ts';
import type { BusEvidence } from '../evidence.ts';

const INSTALLATION_PROBLEM = {
  name: 'installation',
  kind: 'service',
  needs: ['vitals'],
  when: "the store or the keyring is unexpectedly empty, the keyring is outdated, or a part has another installation's data. [Put the real data back](../operate/lost-data.md)",
  alert: 'DataIsLostOrForeign',
  summary: 'The data of @ is lost, or belongs to another installation.',
  remedy:
    "Check for a volume that isn't mounted, or a setting that points to the wrong folder or database. If the data is really gone, [restore a backup](../operate/lost-data.md#if-the-data-is-gone).",
} as const satisfies ProblemDefinition;

export const installationCheck: HealthCheck<BusEvidence> = {
  name: 'installation',
  defines: [INSTALLATION_PROBLEM],
  run({ vitals }) {
    const faults = vitals.flatMap(({ service, host, installation_fault: fault }) =>
      fault ? { ...fault, reporter: `${service} on ${host}` } : [],
    );
    return [...new Map(faults.map((fault) => [fault.place, fault])).values()].map(
      ({ place, title, detail }) => {
        const reporters = new Set(
          faults.filter((fault) => fault.place === place).map(({ reporter }) => reporter),
        );
        const source = `Reported by ${[...reporters].sort().join(', ')}.`;
        return { about: place, problem: { urgency: 'now', title, detail: `${detail} ${source}` } };
      },
    );
  },
};
