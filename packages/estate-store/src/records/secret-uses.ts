/** A lookup, along with the scopes that it searches. */
export type ScopedLookup = {
  name: string;
  /** The Salt environment of the file that made it, if the master's module said. */
  env?: string | undefined;
  /** The module's option `pillarenv`, unless it is `auto`. */
  pillarenv?: string | undefined;
};

/** A lookup that a minion's pillar has made. */
export type UsedLookup = ScopedLookup & {
  /** The last day on which it was made, as `YYYY-MM-DD` in UTC. */
  day: string;
  /** Stands for the value that it had when it entered the record. */
  digest: string;
};

/**
 * The lookups of a registered minion. Like `MinionStateRow`, this is evidence: writing it doesn't advance the clock, and
 * copies leave it out.
 */
export type SecretUseRow = {
  master: string;
  id: string;
  /** The record is complete only while this is the store's epoch. See `voidSecretUses`. */
  epoch?: string | undefined;
  /** The distinct names of `lookups`, for the index. */
  names: readonly string[];
  lookups: readonly UsedLookup[];
  /** The last day on which the minion compiled its pillar. */
  day: string;
  /** The digest that hooks see for as long as every lookup has its first value, and the one that it replaced. */
  baseDigest?: string | undefined;
  previousDigest?: string | undefined;
  /** Set until hook-runner has been asked to compile the minion with this record. */
  uncheckedAtMs?: number | undefined;
};

/** A minion's record, as readers see it. A minion without a row has no lookups, and is incomplete. */
export type SecretUse = Pick<SecretUseRow, 'master' | 'id' | 'lookups' | 'baseDigest' | 'previousDigest'> & {
  day?: string | undefined;
  isComplete: boolean;
  /** The store's epoch when this was read. */
  storeEpoch: string;
  /** The clock when that epoch began. No report about a minion that was registered later can have been lost. */
  voidedTick: number;
};

export const SECRET_USE_EPOCH_KEY = 'secret-use-epoch';

/** Whether the minion may have looked up any secret in its scopes, whatever its record lists. */
export const usesEverything = (use: Pick<SecretUse, 'isComplete'> | undefined): boolean => !use?.isComplete;
