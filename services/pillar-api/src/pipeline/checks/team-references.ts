// Which secret references a team may write. secret-placement.ts follows their chains.

import { listTeamGrantsWith, SERVICES_MASTER } from '@colonnade/contracts';
import type { EstateStore, PillarDraft } from '@colonnade/estate-store';
import { withAncestors } from '@colonnade/merge';
import type { Principal } from '../../auth/authenticate.ts';
import { catchForbiddenError, createPermissionFilter, requirePermissionOn } from '../../auth/rights.ts';
import { indexCollections } from '../../estate/collection-index.ts';
import { iterateRows } from '../../estate/estate.ts';
import { listOwnMinions } from '../../minions/own-pages.ts';

/** Returns the `secret_refs` of the team that owns a pillar, if the caller is its secret-reader. */
export async function listReferencePrefixes(principal: Principal, referrer: PillarDraft): Promise<string[]> {
  const prefixes: string[] = [];
  for (const grant of listTeamGrantsWith(principal.access, 'secret:reveal')) {
    const member = { ...principal, access: { ...principal.access, scoped: [], teams: [grant] } };
    if (!(await catchForbiddenError(() => requirePermissionOn(member, 'secret:reveal', referrer))))
      prefixes.push(...grant.secret_refs);
  }
  return prefixes;
}

/** Another team's pillar can extend a chain only on a shared host or service. Elsewhere, it must not affect the answer. */
export async function createLinkFilter(
  store: Pick<EstateStore, 'listCollections' | 'listMasters' | 'listMinions'>,
  principal: Principal,
) {
  const canRead = await createPermissionFilter(principal, 'estate:read');
  let joinedIds: Promise<ReadonlySet<string>> | undefined;
  const readJoinedIds = async () => {
    const minions = await Array.fromAsync(listOwnMinions(store, principal.access));
    for await (const member of iterateRows((page) => store.listMinions({ master: SERVICES_MASTER }, page)))
      if (canRead({ service: member.id })) minions.push(member);
    const { tree } = indexCollections(await store.listCollections());
    const ids = [...new Set(minions.flatMap(({ collections }) => collections))];
    return new Set([...ids, ...withAncestors(ids, tree)]);
  };
  return {
    canRead,
    /** Whether one of the team's minions or services can receive this pillar. */
    async canMeet(link: PillarDraft): Promise<boolean> {
      if (canRead(link)) return true;
      if (link.tgtType !== 'collection') return link.tgtType !== 'minion';
      joinedIds ??= readJoinedIds();
      return (await joinedIds).has(link.tgtId);
    },
  };
}
