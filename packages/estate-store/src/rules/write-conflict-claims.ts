import { ColonnadeError } from '@colonnade/contracts/basics';
import type { Awaitable } from '../records/awaitable.ts';
import type { Clock } from '../records/bookkeeping.ts';
import type { ClockState } from './clock.ts';

// A change is validated before its transaction starts, so two changes could each pass validation and together break a
// reference or a schema. To prevent this, each commit stores claims that describe what it did. Commits are serialized,
// and a change is refused if it depends on a claim that was committed after its validation began. Claims are opaque to
// the store, except for the two forms below.

/** Conflicts with every dependency. */
export const CLAIM_ALL = '*';
/**
 * The prefix of a claim that adds a reference or a schema. Such claims are rare, and they are the only ones that a
 * plain write depends on.
 */
export const LINK_CLAIM_PREFIX = 'link:';

const MAX_CLAIMS = 1000;

export type WriteBasis = {
  /** The clock at or before the first read that was made to validate the change. */
  clock: Clock;
  /** Claims that would invalidate the check. */
  dependsOn: readonly string[];
  /** The effects of this change that could invalidate another change's checks. */
  claims: readonly string[];
};

/**
 * The tick of the last commit that had any claim, and of the last that had a `LINK_CLAIM_PREFIX` claim, or 0 if there
 * was none. Both are stored in the clock's row.
 */
export type LastClaimTicks = { claimedTick: number; linkedTick: number };

/**
 * @param readClaims returns the claims of all commits after a tick. It is called only if the marks are inconclusive
 * @throws ColonnadeError `conflict` with the reason `raced`
 */
export async function assertNoRacingWrites(
  { clock, dependsOn }: WriteBasis,
  current: ClockState & LastClaimTicks,
  readClaims: (since: number) => Awaitable<readonly string[]>,
): Promise<void> {
  if (dependsOn.length === 0) return;
  if (clock.incarnation === current.incarnation) {
    const lastTick = dependsOn.every(isLink) ? current.linkedTick : current.claimedTick;
    if (lastTick <= clock.tick) return;
    const isKnown = clock.tick >= current.changesFloor;
    if (isKnown && new Set([CLAIM_ALL, ...dependsOn]).isDisjointFrom(new Set(await readClaims(clock.tick))))
      return;
  }
  const message =
    'other writes changed related pillars while this change was being checked; nothing was written';
  throw new ColonnadeError('conflict', message, { reason: 'raced' });
}

/** Returns the claims to store. A change that has too many is stored as claiming everything. */
export function getClaimsToStore(basis: Pick<WriteBasis, 'claims'> | undefined): readonly string[] {
  const claims = new Set(basis?.claims);
  return claims.size > MAX_CLAIMS ? [CLAIM_ALL] : [...claims];
}

/** Returns the updated marks for a commit that has at least one claim. */
export function updateLastClaimTicks(
  { linkedTick }: LastClaimTicks,
  claims: readonly string[],
  tick: number,
): LastClaimTicks {
  return { claimedTick: tick, linkedTick: claims.some(isLink) ? tick : linkedTick };
}

function isLink(claim: string): boolean {
  return claim === CLAIM_ALL || claim.startsWith(LINK_CLAIM_PREFIX);
}
