import { accessIsComplete, exposureIsComplete } from './access.ts';
import { changedMinionsAreBehind } from './behind.ts';
import { deliveredValues } from './delivered.ts';
import { digestsFollowUse } from './digests.ts';
import { effectsAreTrue } from './effects.ts';
import { explanationsAreTrue } from './explanations.ts';
import { matchingFilesAreServed } from './files.ts';
import type { Invariant } from './invariant.ts';
import { eventsAreExact, writesAreExact } from './pipeline.ts';
import { protectedMinionsNeedApproval, teamsConstrainNoOthers } from './protection.ts';
import { secretsGainNoReaders } from './readers.ts';
import { servicesGainOnlyRevealableScopes, servicesReadTheirPillars } from './services.ts';
import { usersAreNotCutOff, usersAreTrue } from './use.ts';

/** In the order in which they are checked. The later ones trust the model, because the first have compared it. */
const INVARIANTS: Record<string, Invariant> = {
  'a write changes exactly what it says': writesAreExact,
  'a minion whose value changed is behind': changedMinionsAreBehind,
  'a digest changes with the secrets that its minion uses': digestsFollowUse,
  "the delivered values are the model's": deliveredValues,
  "a service reads the model's values, if its key's creator may reveal them": servicesReadTheirPillars,
  'a service gains a scope only through someone who may reveal it': servicesGainOnlyRevealableScopes,
  'a change is refused if, and only if, it cuts off a user': usersAreNotCutOff,
  "a secret's users are the model's": usersAreTrue,
  'events announce exactly the changes': eventsAreExact,
  'effects are true or withheld': effectsAreTrue,
  'explain and impact are true or withheld': explanationsAreTrue,
  'files that match give the served values': matchingFilesAreServed,
  'whoever can obtain a secret is in pillar access': accessIsComplete,
  'whoever obtained a secret is in exposure': exposureIsComplete,
  'a secret gains readers only through someone who may reveal it': secretsGainNoReaders,
  'a protected minion changes only by approval or emergency': protectedMinionsNeedApproval,
  "no team's step constrains another team": teamsConstrainNoOthers,
};

/** Returns one invariant along with any that it depends on, or all of them. */
export function selectInvariants(only: string | undefined): [string, Invariant][] {
  const needsDeliveries = only !== undefined && INVARIANTS[only] === exposureIsComplete;
  return Object.entries(INVARIANTS).filter(
    ([name, invariant]) =>
      (only ?? name) === name ||
      (needsDeliveries && [deliveredValues, servicesReadTheirPillars].includes(invariant)),
  );
}
