// A team sees only the protections that concern it.
import { minionTarget, type Rights, type TeamGrant } from '@colonnade/contracts';
import { type EstateStore, type ProtectionRecord, splitMinionKey } from '@colonnade/estate-store';
import type { CallerAccess } from '../auth/caller-access.ts';
import { createPermissionFilter } from '../auth/rights.ts';
import { indexCollections } from './collection-index.ts';

type Store = CallerAccess['tree'] & Pick<EstateStore, 'pickMinionKeys' | 'hasMinion'>;

/** Stands for the protections that a team doesn't see. It has no approvers, and knows every token. */
export const WITHHELD_PROTECTION: ProtectionRecord = {
  id: '(withheld)',
  approvers: [],
  approvals: 1,
  trusted: [],
  onCall: [],
  tokens: [],
  createdTick: Number.MAX_SAFE_INTEGER,
  tick: 0,
};

/** Returns rights that consist of these team roles alone, because a role with a scope reviews nothing. */
export function buildTeamAccess(tree: CallerAccess['tree'], teams: readonly TeamGrant[]): CallerAccess {
  return { estateWide: new Set(), scoped: [], teams, checks: { count: 0 }, tree };
}

/** Returns the protections as a team may see them, or all of them without a `viewer`. */
export async function maskProtections(
  store: Store,
  viewer: Rights | undefined,
  protections: readonly ProtectionRecord[],
): Promise<readonly ProtectionRecord[]> {
  if (viewer === undefined) return protections;
  return await (await createProtectionVisibility(store, viewer.teams)).mask(protections);
}

/** The result caches its verdicts, so use it for one request only. */
export async function createProtectionVisibility(store: Store, teams: readonly TeamGrant[]) {
  const canRead = await createPermissionFilter({ access: buildTeamAccess(store, teams) }, 'estate:read');
  const verdicts = new Map<string, boolean>();

  /** A foreign minion in one of the team's collections counts too, because its protection holds the team's changes. */
  async function isConcerned(tgtId: string): Promise<boolean> {
    if (canRead({ tgtType: 'collection', tgtId })) return true;
    const { withDescendants } = indexCollections(await store.listCollections());
    const covered = [...withDescendants([tgtId])];
    const members = await store.pickMinionKeys({ collections: covered });
    if (members.map(splitMinionKey).some(({ master, id }) => canRead(minionTarget(id, master)))) return true;
    const own = [...withDescendants(teams.flatMap(({ collections }) => collections))];
    return own.length > 0 && (await store.hasMinion({ inEach: [own, covered] }));
  }

  async function canSee({ collection }: Pick<ProtectionRecord, 'collection'>): Promise<boolean> {
    if (collection === undefined) return true;
    const verdict = verdicts.get(collection) ?? (await isConcerned(collection));
    verdicts.set(collection, verdict);
    return verdict;
  }

  async function filter(protections: readonly ProtectionRecord[]): Promise<ProtectionRecord[]> {
    const visible: ProtectionRecord[] = [];
    for (const protection of protections) if (await canSee(protection)) visible.push(protection);
    return visible;
  }

  return {
    canSee,
    filter,
    /** Like `filter`, but ends with `WITHHELD_PROTECTION` if any is left out. */
    async mask(protections: readonly ProtectionRecord[]): Promise<ProtectionRecord[]> {
      const visible = await filter(protections);
      return visible.length < protections.length ? [...visible, WITHHELD_PROTECTION] : visible;
    },
  };
}
