import { formatQuantity } from '@colonnade/contracts';
import type { HealthCheck, ProblemDefinition } from '../check.ts';
import type { HealthEvidence } from '../evidence.ts';
import type { HealthFinding } from '../findings.ts';
import { checkOwnCertificateExpiry } from './own-certificates.ts';

const GENERATED_PROBLEM = {
  name: 'generated',
  kind: 'service',
  needs: ['store'],
  when: "a [generated value](../pillars/generated.md#overdue-values) is due but can't be generated. This is urgent if a minion has no value, or its certificate has expired",
  alert: 'GeneratedValueIsOverdue',
  summary: 'A generated value of @ is overdue.',
  remedy:
    "Fix the cause that `colonnade health` shows. Colonnade keeps trying, so you don't have to generate the value yourself.",
} as const satisfies ProblemDefinition;

export const generatedValuesCheck: HealthCheck = {
  name: 'generated',
  defines: [GENERATED_PROBLEM],
  run: checkGeneratedValues,
};

/** Reports the values that the latest pass of any replica could not generate, and when the CAs expire. */
function checkGeneratedValues({ vitals, generator }: HealthEvidence): HealthFinding[] {
  const passes = vitals.flatMap(({ generated }) => generated ?? []).sort((a, b) => a.age_ms - b.age_ms);
  const pass = passes[0] ?? generator.getLastPass();
  const overdue = (pass?.overdue ?? []).map(
    ({ about, count, example, is_urgent: isUrgent }): HealthFinding => {
      const title = `${formatQuantity(count, 'generated value')} of ${about} cannot be created`;
      const detail = `${example}. Colonnade keeps trying.`;
      return {
        check: GENERATED_PROBLEM.name,
        about,
        problem: { urgency: isUrgent ? 'now' : 'soon', title, detail },
      };
    },
  );
  const roots = (pass?.authorities ?? []).map(({ name, expires_at_ms }) =>
    checkOwnCertificateExpiry(`of the CA ${name}`, expires_at_ms, {
      detail: `Replace it with "colonnade ca rotate ${name}".`,
    }),
  );
  return [...overdue, ...roots];
}
