// Releases before 0.4.0 fail on the newer markers and rule operators, so reject them while an older service is running.
import type { Bus } from '@colonnade/bus';
import { readOutline, usesNewerOperators } from '@colonnade/contracts';
import type { Mutation } from '@colonnade/estate-store';
import { newValueOf } from '../../effects/mutated.ts';
import { requireUpgraded } from '../../estate/upgraded.ts';
import { readRule } from '../../minions/membership/rule.ts';

/** @throws ColonnadeError `conflict` | `bus_unavailable` */
export type SyntaxCheck = (mutations: readonly Mutation[]) => Promise<void>;

/** Listing the services means waiting for slow replies, so the result is reused for this many milliseconds. */
const TRUSTED_MS = 10_000;

export function createSyntaxCheck(bus: Pick<Bus, 'listServices'>): SyntaxCheck {
  let trustedUntilMs = 0;
  return async (mutations) => {
    if (performance.now() < trustedUntilMs) return;
    const syntax = mutations.map(newerSyntaxIn).find(Boolean);
    if (syntax === undefined) return;
    await requireUpgraded(bus, 'markers', `cannot read ${syntax}`);
    trustedUntilMs = performance.now() + TRUSTED_MS;
  };
}

function newerSyntaxIn(mutation: Mutation): string | undefined {
  if (mutation.kind === 'collection.put' || mutation.kind === 'collection.rule') {
    const isNewer = typeof mutation.rule === 'string' && usesNewerOperators(readRule(mutation.rule));
    return isNewer ? 'a rule with not, gt, ge, lt or le' : undefined;
  }
  const outline = readOutline(newValueOf(mutation));
  if (outline?.grains.length) return 'references to grains';
  return outline?.hasRemovals ? 'the marker !remove' : undefined;
}
