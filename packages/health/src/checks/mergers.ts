import type { HealthCheck } from '../check.ts';
import type { BusEvidence } from '../evidence.ts';

/** Reports the mergers whose trial merges fail. It is urgent if no other merger is left. */
export const mergersCheck: HealthCheck<BusEvidence> = {
  name: 'ready',
  part: 'pillar-merger',
  run({ vitals, pinged }) {
    const failing = vitals.filter(({ merge_fault }) => merge_fault !== undefined);
    if (failing[0] === undefined) return [];
    const hosts = [...new Set(failing.map(({ host }) => host))].sort().join(', ');
    const problem = {
      urgency: failing.length < pinged.filter((name) => name === 'pillar-merger').length ? 'soon' : 'now',
      title: `pillar-merger on ${hosts} cannot merge: ${failing[0].merge_fault}`,
      detail: 'Check its log, and run "colonnade status" to see which part is failing.',
    } as const;
    return [{ about: 'trial merges', problem }];
  },
};
