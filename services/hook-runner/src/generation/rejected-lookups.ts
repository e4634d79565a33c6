// A veto holds back no lookup. A minion that is served its accepted pillar can therefore be refreshed for a rotated
// secret, even while hooks reject its other changes.
import { LOOKUP_DIGEST_KEY } from '@colonnade/contracts';
import { parseValue, stringifyCanonical, type ValueObject } from '@colonnade/value';
import type { GenerationStore } from '../store/generation-store.ts';
import { formatMinionName, type MinionName } from '../store/touched-targets.ts';
import { readPolicy } from './policy-folders.ts';

/** The digests of the lookup secrets in a minion's accepted and rejected policies. */
export type LookupDigests = { accepted: string; rejected: string };

const NO_LOOKUPS = stringifyCanonical(null);

/** Returns undefined if the minion has no accepted policies. */
export async function readLookupDigests(
  acceptedFolder: string,
  rejectedText: string,
): Promise<LookupDigests | undefined> {
  const accepted = await readPolicy(acceptedFolder).catch(() => undefined);
  const getDigest = (pillar: ValueObject) => stringifyCanonical(pillar[LOOKUP_DIGEST_KEY] ?? null);
  return (
    accepted && {
      accepted: getDigest(accepted),
      rejected: getDigest(parseValue(rejectedText) as ValueObject),
    }
  );
}

/** Names the rejected minions whose lookup secrets have changed since their last refresh, and remembers them. */
export function planLookupRefreshes(
  generation: string,
  failed: readonly { minion: MinionName; lookups?: LookupDigests | undefined }[],
  volatileNames: ReadonlySet<string>,
  store: Pick<GenerationStore, 'lookupRefreshes' | 'readDigests' | 'isInvalidated'>,
): string[] {
  if (failed.length === 0) return [];
  const { lookupRefreshes } = store;
  // After a restart, only its digest shows that a minion may hold other secrets than the accepted ones.
  const digests = store.readDigests(failed.map(({ minion }) => minion));
  return failed.flatMap(({ minion, lookups }) => {
    const name = formatMinionName(minion);
    if (lookups === undefined || volatileNames.has(name)) return [];
    const isInDoubt = !digests.has(name) && (lookups.accepted !== NO_LOOKUPS || store.isInvalidated(minion));
    const held = lookupRefreshes.get(name)?.digest ?? (isInDoubt ? undefined : lookups.accepted);
    if (lookups.rejected === held) return [];
    lookupRefreshes.set(name, { generation, digest: lookups.rejected });
    return name;
  });
}
