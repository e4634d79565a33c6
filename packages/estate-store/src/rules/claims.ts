import { ColonnadeError } from '@colonnade/contracts/basics';
import type { Await } from '../records/rows.ts';
import type { Clock } from '../records/traces.ts';
import type { ReadClock } from './clock.ts';

// A change is checked before its transaction, so two changes could each pass and together break a reference or a schema.
// Commits are serialized, though. Each one stores claims that describe what it did, and is refused if a commit since
// its check holds a claim that the check depended on. Claims are opaque to the store, except for the two forms below.

/** Conflicts with every dependency. */
export const CLAIM_ALL = '*';
/** Starts the claim of a new reference or schema. These are rare, and a plain write depends on nothing else. */
export const LINK = 'link:';

const MAX_CLAIMS = 1000;

export type Basis = {
  /** Must be no later than the first read of the change's check. */
  clock: Clock;
  /** Claims that would invalidate the check. */
  dependsOn: readonly string[];
  /** The effects of this change that could invalidate another change's checks. */
  claims: readonly string[];
};

/** The ticks of the last commit with any claim and with a link, or 0. Both are kept in the clock's own row. */
export type ClaimMarks = { claimedTick: number; linkedTick: number };

/**
 * @param readClaims returns the claims of all commits after a tick. It is called only if the marks are inconclusive
 * @throws ColonnadeError `conflict` with the reason `raced`
 */
export async function checkBasis(
  { clock, dependsOn }: Basis,
  now: ReadClock & ClaimMarks,
  readClaims: (since: number) => Await<readonly string[]>,
): Promise<void> {
  if (dependsOn.length === 0) return;
  if (clock.incarnation === now.incarnation) {
    const lastTick = dependsOn.every(isLink) ? now.linkedTick : now.claimedTick;
    if (lastTick <= clock.tick) return;
    const isKnown = clock.tick >= now.changesFloor;
    if (isKnown && new Set([CLAIM_ALL, ...dependsOn]).isDisjointFrom(new Set(await readClaims(clock.tick))))
      return;
  }
  const why = 'other writes changed related pillars while this change was being checked; nothing was written';
  throw new ColonnadeError('conflict', why, { reason: 'raced' });
}

/** Returns the claims to store. A change that has too many is stored as claiming everything. */
export function claimsOf(basis: Pick<Basis, 'claims'> | undefined): readonly string[] {
  const claims = new Set(basis?.claims);
  return claims.size > MAX_CLAIMS ? [CLAIM_ALL] : [...claims];
}

/** The marks after a commit with at least one claim. */
export function markClaims({ linkedTick }: ClaimMarks, claims: readonly string[], tick: number): ClaimMarks {
  return { claimedTick: tick, linkedTick: claims.some(isLink) ? tick : linkedTick };
}

function isLink(claim: string): boolean {
  return claim === CLAIM_ALL || claim.startsWith(LINK);
}
