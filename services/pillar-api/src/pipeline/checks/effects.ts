// These two checks read the result of one pass over the minions, which compare.ts makes.

import { BROKEN_REFERENCES_WARNING, ColonnadeError, type Effects } from '@colonnade/contracts';
import {
  describeBrokenReferences,
  describeSchemaViolations,
  UNREADABLE_MERGES,
} from '../../effects/describe.ts';
import { isCheckEnforced } from '../entry-points.ts';
import { type ChangeCheck, getVisiblePillarNames } from './check.ts';

export const referenceCheck: ChangeCheck = {
  name: 'references',
  finds: 'a broken reference',
  reads: 'minions',
  async run(_, subject) {
    const broken = subject.effects?.broken ?? [];
    if (broken.length === 0) return [];
    const description = subject.teamEffects
      ? describeBrokenReferences(subject.teamEffects.broken) || `some ${UNREADABLE_MERGES}`
      : describeBrokenReferences(broken, getVisiblePillarNames(subject));
    if (!subject.showsEffects && !isCheckEnforced(subject.door, 'references'))
      return [
        {
          detail: `${BROKEN_REFERENCES_WARNING}: ${description}. A minion gets no pillar until its references resolve`,
        },
      ];
    const detail = `this would break references: ${description}`;
    const summary = `${detail}. Nothing was written. Fix these first`;
    const error = new ColonnadeError('conflict', `${summary}, or write anyway with --force (?force=true)`, {
      reason: 'breaks_references',
      details: { summary },
    });
    return [{ detail, error }];
  },
};

export const schemaCheck: ChangeCheck = {
  name: 'schemas',
  finds: 'a schema violation',
  reads: 'minions',
  async run(_, subject) {
    if (subject.effects?.misfits === undefined) return [];
    const detail = subject.teamEffects
      ? describeForTeam(subject.teamEffects.misfits)
      : describeSchemaViolations(subject.effects.misfits, getVisiblePillarNames(subject));
    const advice = 'Nothing was written. Fix the values or change the schema';
    const error = new ColonnadeError('unprocessable', `${detail}. ${advice}`, { reason: 'breaks_schema' });
    return [{ detail, error }];
  },
};

function describeForTeam(violations: Effects['misfits']): string {
  return violations ? describeSchemaViolations(violations) : `this breaks a schema ${UNREADABLE_MERGES}`;
}
