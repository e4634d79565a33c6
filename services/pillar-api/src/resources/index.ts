import type { Route } from '../http/route.ts';
import { bulkRoutes } from './bulk.ts';
import { collectionRoutes } from './collections.ts';
import { eventRoutes } from './events.ts';
import { explainRoutes } from './explain.ts';
import { hookRoutes } from './hooks.ts';
import { identityRoutes } from './identity.ts';
import { inventoryRoutes } from './inventories.ts';
import { keyRoutes } from './keys.ts';
import { masterRoutes } from './masters.ts';
import { minionMoveRoutes } from './minion-move.ts';
import { minionRoutes } from './minions.ts';
import { overviewRoutes } from './overview.ts';
import type { Parts } from './parts.ts';
import { pillarRestoreRoutes } from './pillar-restore.ts';
import { pillarRoutes, secrecyRoutes } from './pillars.ts';
import { relocateRoutes } from './relocate.ts';
import { revocationRoutes } from './revocations.ts';
import { scopeRestoreRoutes } from './scope-restore.ts';
import { searchRoutes } from './search.ts';
import { selfRoutes } from './self.ts';
import { enrolmentRoutes, serviceRoutes } from './services.ts';
import { sharedFileRoutes } from './shared-files.ts';
import { deadLetterRoutes, subscriptionRoutes } from './subscriptions.ts';
import { taskRoutes } from './tasks.ts';
import { templateRoutes } from './templates.ts';
import { tokenRoutes } from './tokens.ts';
import { versionRoutes } from './versions.ts';

/** What is done about every operation. */
export function allRoutes(parts: Parts): readonly Route[] {
  return [
    ...pillarRoutes(parts),
    ...secrecyRoutes(parts),
    ...relocateRoutes(parts),
    ...versionRoutes(parts),
    ...pillarRestoreRoutes(parts),
    ...scopeRestoreRoutes(parts),
    ...searchRoutes(parts),
    ...bulkRoutes(parts),
    ...collectionRoutes(parts),
    ...masterRoutes(parts),
    ...serviceRoutes(parts),
    ...eventRoutes(parts),
    ...subscriptionRoutes(parts),
    ...deadLetterRoutes(parts),
    ...enrolmentRoutes(parts),
    ...identityRoutes(parts),
    ...sharedFileRoutes(parts),
    ...templateRoutes(parts),
    ...taskRoutes(parts),
    ...minionRoutes(parts),
    ...minionMoveRoutes(parts),
    ...inventoryRoutes(parts),
    ...tokenRoutes(parts),
    ...revocationRoutes(parts),
    ...keyRoutes(parts),
    ...selfRoutes(parts),
    ...overviewRoutes(parts),
    ...explainRoutes(parts),
    ...hookRoutes(parts),
  ];
}
