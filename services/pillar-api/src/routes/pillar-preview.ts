import { ColonnadeError } from '@colonnade/contracts';
import { requirePermissionOn } from '../auth/rights.ts';
import { type CollectionCoverageLookup, viewPlanOutcome } from '../effects/coverage.ts';
import { findEffects } from '../effects/effects.ts';
import { buildPreviewMutations, resolvePreviewChanges } from '../explain/preview-changes.ts';
import { implement, type Route } from '../http/route.ts';
import { isTeamViewer } from '../minions/merge-access.ts';
import { requireLookupReferences } from '../pipeline/checks/lookup-access.ts';
import type { RouteDeps } from './deps.ts';
import { resolveWritableTarget } from './pillars.ts';

/** The console asks while someone types, so comparisons must not pile up. */
const TIMEOUT_MS = 5000;

/** The route that shows the effects of unsaved changes on all minions. */
export function pillarPreviewRoutes({ estate, references }: RouteDeps): readonly Route[] {
  return [
    implement('POST /pillars/preview', async ({ principal, body }) => {
      const { store } = estate;
      const viewer = isTeamViewer(principal.access) ? principal.access : undefined;
      // A team may learn how a change reaches other teams' minions only if it could make that change.
      for (const change of viewer ? body.changes : []) {
        const target = await resolveWritableTarget(estate, principal, change);
        await requirePermissionOn(principal, 'pillar:write', { ...target, name: change.name });
      }
      const changes = await resolvePreviewChanges(store, store.findPillar, body.changes, principal.sub);
      if (viewer) for (const { outline = null } of changes) requireLookupReferences(principal, outline);
      const signal = AbortSignal.timeout(TIMEOUT_MS);
      let getCoverage: CollectionCoverageLookup | undefined;
      const effects = await findEffects(store, references, await buildPreviewMutations(store, changes), {
        viewer,
        signal,
        onCoverage(lookup) {
          getCoverage = lookup;
        },
      }).catch((error) => {
        if (!signal.aborted) throw error;
        throw new ColonnadeError('too_large', 'comparing the minions takes too long for a preview');
      });
      return { body: { effects, outcome: viewPlanOutcome(effects, { getCoverage }) } };
    }),
  ];
}
