// A team sees a proposal if it may read every changed record, and either owns one or is concerned by a protection
// that holds it. The routes and the subscriptions share this rule.
import { parseEnv, type TeamGrant } from '@colonnade/contracts';
import { createPastTargetLocator } from '../auth/past-targets.ts';
import { createPermissionFilter } from '../auth/rights.ts';
import type { RecordChange } from './pipeline-types.ts';
import { listProposalPlaces, type ProposalPlace } from './proposal-places.ts';
import { buildTeamAccess, createProtectionVisibility } from './protection-visibility.ts';
import type { Proposal } from './stored-proposals.ts';

export type ProposalVisibilityStore = Parameters<typeof createPastTargetLocator>[0] &
  Parameters<typeof createProtectionVisibility>[0];

export type ProposalVisibility = Awaited<ReturnType<typeof createProposalVisibility>>;

/** The result caches what it reads, so use it for one request only. */
export async function createProposalVisibility(store: ProposalVisibilityStore, teams: readonly TeamGrant[]) {
  const access = buildTeamAccess(store, teams);
  const canRead = await createPermissionFilter({ access }, 'estate:read');
  const editors = teams.map((team) => ({ ...team, role: 'editor' as const }));
  const isOwned = await createPermissionFilter({ access: buildTeamAccess(store, editors) }, 'pillar:write');
  const canReadPlace = (place: ProposalPlace) => (place.needsOwner ? isOwned(place) : canRead(place));
  const protections = await createProtectionVisibility(store, teams);
  const pastTargets = createPastTargetLocator(store, { access });

  /** A minion's name may have gone to another host, and another team, once it was deleted. */
  async function isDeletedAfter({ pillarenv = '' }: ProposalPlace, tick: number): Promise<boolean> {
    const env = parseEnv(pillarenv);
    if (env.kind !== 'minion') return false;
    const states = await store.readStates('minions', `${env.master}/${env.minionId}`);
    return states.some(({ end }) => end?.isDeleted && end.tick > tick);
  }

  return {
    protections,
    canRead,
    /** Judges by today's tree, so it is only for records that were just read. */
    canReadRecords: (records: readonly RecordChange[]) =>
      listProposalPlaces(records)?.every(canReadPlace) === true,
    async canSee(proposal: Proposal): Promise<boolean> {
      const { places, tick, writtenTick = tick, since = writtenTick } = proposal;
      if (places === undefined) return false;
      let ownsAny = false;
      for (const stored of places) {
        const place =
          stored.tgtType === 'collection'
            ? { ...stored, ...(await pastTargets.locateAt(stored, since)) }
            : stored;
        if (!canReadPlace(place) || (await isDeletedAfter(place, writtenTick))) return false;
        ownsAny ||= isOwned(place);
      }
      return ownsAny || (await protections.filter(proposal.protections)).length > 0;
    },
  };
}
