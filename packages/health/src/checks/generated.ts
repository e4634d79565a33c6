import { checkOwnCertificateExpiry } from '@colonnade/bus/check-expiry';
import { formatQuantity, type HealthFinding } from '@colonnade/contracts';
import type { HealthEvidence } from './evidence.ts';

/** Reports the values that the latest pass of any replica could not generate, and when the CAs expire. */
export function checkGeneratedValues({ vitals, generator }: HealthEvidence): HealthFinding[] {
  const passes = vitals.flatMap(({ generated }) => generated ?? []).sort((a, b) => a.age_ms - b.age_ms);
  const pass = passes[0] ?? generator.getLastPass();
  const overdue = (pass?.overdue ?? []).map(
    ({ about, count, example, is_urgent: isUrgent }): HealthFinding => {
      const title = `${formatQuantity(count, 'generated value')} of ${about} cannot be created`;
      const detail = `${example}. Colonnade keeps trying.`;
      return { check: 'generated', about, problem: { urgency: isUrgent ? 'now' : 'soon', title, detail } };
    },
  );
  const roots = (pass?.authorities ?? []).map(({ name, expires_at_ms }) =>
    checkOwnCertificateExpiry(`of the CA ${name}`, expires_at_ms, {
      detail: `Replace it with "colonnade ca rotate ${name}".`,
    }),
  );
  return [...overdue, ...roots];
}
