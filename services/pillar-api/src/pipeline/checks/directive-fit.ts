import { filterChangesByKind } from '../../estate/pipeline-types.ts';
import { findSchemaMisfit } from '../../policies/check-directives.ts';
import type { ChangeCheck, ChangeFinding } from './check.ts';

/** It belongs to the checks of `minions`, because only those see a technique together with the directives of its files. */
export const directiveFitCheck: ChangeCheck = {
  name: 'directiveFit',
  finds: "a technique's schema that its directives don't fit",
  reads: 'minions',
  async run({ store, schemas }, { door, actor, principal, proposal, records }) {
    // An import doesn't keep its pillars for this step, and "technique reload" needs the line of each refusal.
    if (door === 'import' && proposal === undefined) return [];
    const caller = principal?.rateKey ?? `user:${actor.name}`;
    // A stored proposal has no caller, and anyone who sees it reads its problem.
    const reader = proposal === undefined ? (actor.request?.principal ?? principal) : undefined;
    const namesDirectives = reader?.access.estateWide.has('estate:read') === true;
    const changes = filterChangesByKind(records, 'pillar');
    const findings: ChangeFinding[] = [];
    for (const change of changes) {
      const error = await findSchemaMisfit({ store, schemas, caller, namesDirectives }, change, changes);
      if (error === undefined) continue;
      // A directive can't be restored before its technique, and a proposed import may be an export.
      const isAllowed = change.isRestored === true || door === 'import';
      findings.push(isAllowed ? { detail: error.message } : { detail: error.message, error });
    }
    return findings;
  },
};
