// These two checks read the result of one pass over the minions, which compare.ts makes.
import { ColonnadeError } from '@colonnade/contracts';
import { describeBroken, describeMisfits } from '../../effects/describe.ts';
import { type Check, ownNamesOf } from './check.ts';

export const references: Check = {
  name: 'references',
  finds: 'a broken reference',
  reads: 'minions',
  async run(_, subject) {
    const broken = subject.effects?.broken ?? [];
    if (broken.length === 0) return [];
    const detail = `this would break references: ${describeBroken(broken, ownNamesOf(subject))}`;
    const summary = `${detail}. Nothing was written. Fix these first`;
    const error = new ColonnadeError('conflict', `${summary}, or write anyway with --force (?force=true)`, {
      reason: 'breaks_references',
      details: { summary },
    });
    return [{ detail, error }];
  },
};

export const schemas: Check = {
  name: 'schemas',
  finds: 'a schema violation',
  reads: 'minions',
  async run(_, subject) {
    if (subject.effects?.misfits === undefined) return [];
    const detail = describeMisfits(subject.effects.misfits, ownNamesOf(subject));
    const advice = 'Nothing was written. Fix the values or change the schema';
    const error = new ColonnadeError('unprocessable', `${detail}. ${advice}`, { reason: 'breaks_schema' });
    return [{ detail, error }];
  },
};
