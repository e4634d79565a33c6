/**
 * Says that a closed proposal has kept a plain value for a pillar, so that a new secret finds it without reading the
 * proposals. `key` is the pillar's pid, or its scope and name. A key may be outdated, but is never missing.
 */
export type KeptPlaceRow = { id: string; proposalId: string; key: string };

/** Stands in for the rows of all proposals after a migration or a copy, until the next check builds them. */
export const UNINDEXED_PROPOSALS: KeptPlaceRow = { id: 'unindexed', proposalId: '', key: '' };
