import { minionTarget } from '@colonnade/contracts';
import { catchForbiddenError, requirePermissionOn } from '../auth/rights.ts';
import { requireCollections } from '../explain/preview-changes.ts';
import { createExplainGuard, requireTeamMinion } from '../explain/team-guard.ts';
import { implement, type Route } from '../http/route.ts';
import { previewPlacements } from '../minions/membership/preview.ts';
import type { RouteDeps } from './deps.ts';
import { requireMaster } from './masters.ts';

/** The route that checks unsaved memberships of many minions in one pass. */
export function membershipPreviewRoutes({ estate }: RouteDeps): readonly Route[] {
  return [
    implement('POST /minions/preview', async ({ principal, body: { minions } }) => {
      const ids = [...new Set(minions.flatMap(({ collections }) => collections))];
      const guard = minions[0] && (await createExplainGuard(estate.store, principal, minions[0]));
      if (guard) for (const minion of minions) await requireTeamMinion(principal, minion);
      await guard?.requirePreview([], ids);
      for (const master of new Set(minions.map((minion) => minion.master)))
        await requireMaster(estate, master);
      await requireCollections(estate.store, ids);
      const preview = await previewPlacements(estate, principal.sub, minions, guard && principal.access);
      // A rule may add a collection that the team can't read, and the warnings could describe it.
      for (const minion of preview.minions) guard?.requireMemberships(minion);
      const denial = await catchForbiddenError(async () => {
        for (const { master, minion_id: id } of minions)
          await requirePermissionOn(principal, 'minion:write', minionTarget(id, master));
      });
      const denials = denial === undefined ? [] : [`you can't save this yourself: ${denial.message}`];
      return { body: { warnings: [...denials, ...preview.warnings] } };
    }),
  ];
}
