// Finds the stored records that mean something else once the store is migrated.
import {
  ColonnadeError,
  isLookupSecret,
  LOOKUP_ENV_SEPARATOR,
  parseLookupPillarName,
} from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/contracts/records';
import { describeRankChanges, type RankedEstate } from './rank-changes.ts';
import { unlessInvalid } from './unless-invalid.ts';

/** Returns a sentence for each, which includes its fix. */
export function describeMigrationChanges(estate: RankedEstate): string[] {
  return [...describeRankChanges(estate), ...describeAmbiguousLookupNames(estate.pillars)];
}

/** Lists the lookup secrets that would turn into an environment's value of another name. */
export function describeAmbiguousLookupNames(pillars: readonly PillarRecord[]): string[] {
  return pillars
    .flatMap((pillar) => {
      const lookup = parseLookupPillarName(pillar.name);
      if (lookup?.env === undefined || !unlessInvalid(() => isLookupSecret(pillar))) return [];
      const scope = pillar.tgtType === 'root' ? pillar.pillarenv : `the ${pillar.tgtType} ${pillar.tgtId}`;
      return `${pillar.name} in ${scope} would become the value of ${lookup.name} for the environment "${lookup.env}". Give it a name without "${LOOKUP_ENV_SEPARATOR}", and change the pillar tree to match`;
    })
    .sort();
}

/** @throws ColonnadeError `misconfigured` if the migration would change a value */
export function assertMigrationKeepsValues(estate: RankedEstate, wayForward: string): void {
  const changes = describeMigrationChanges(estate);
  if (changes.length === 0) return;
  throw new ColonnadeError(
    'misconfigured',
    `the store was not migrated, because that would change some minions' values. ${wayForward} (docs/operate/upgrade.md#if-a-value-would-change):${changes.map((change) => `\n- ${change}`).join('')}`,
  );
}
