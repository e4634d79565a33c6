import { type Finding, quantity } from '@colonnade/contracts';
import type { Generator } from '../generated/generator.ts';
import { judgeOwnEnd } from './judge-ends.ts';

/** Reports the values that the last pass could not generate, and when the CAs expire. */
export function judgeGenerated(pass: ReturnType<Generator['lastPass']>): Finding[] {
  const overdue = Array.from(pass?.overdue ?? [], ([about, { count, example, isUrgent }]): Finding => {
    const title = `${quantity(count, 'generated value')} of ${about} cannot be created`;
    const detail = `${example}. Colonnade keeps trying.`;
    return { check: 'generated', about, problem: { urgency: isUrgent ? 'now' : 'soon', title, detail } };
  });
  const roots = (pass?.authorities ?? []).map(({ name, expires_at_ms }) =>
    judgeOwnEnd(`of the CA ${name}`, expires_at_ms, {
      detail: `Replace it with "colonnade ca rotate ${name}".`,
    }),
  );
  return [...overdue, ...roots];
}
