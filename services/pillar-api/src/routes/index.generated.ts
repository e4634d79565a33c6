// Written by `npm run generate`.
import type { OpenRoute, Route } from '../http/route.ts';
import type { RouteDeps } from './deps.ts';
import { authorityRoutes } from './authorities.ts';
import { bulkRoutes } from './bulk.ts';
import { collectionRoutes } from './collections.ts';
import { estateFileRoutes } from './estate-files.ts';
import { eventRoutes } from './events.ts';
import { explainRoutes } from './explain.ts';
import { exposureRoutes } from './exposure.ts';
import { hookRoutes } from './hooks.ts';
import { identityRoutes } from './identity.ts';
import { inventoryRoutes } from './inventories.ts';
import { keyRoutes } from './keys.ts';
import { masterRoutes } from './masters.ts';
import { minionMoveRoutes } from './minion-move.ts';
import { minionRoutes } from './minions.ts';
import { overviewRoutes } from './overview.ts';
import { pillarRestoreRoutes } from './pillar-restore.ts';
import { pillarRoutes, secretRoutes } from './pillars.ts';
import { proposalRoutes } from './proposals.ts';
import { protectionRoutes } from './protections.ts';
import { referenceRoutes } from './references.ts';
import { relocateRoutes } from './relocate.ts';
import { repositoryRoutes } from './repositories.ts';
import { revocationRoutes } from './revocations.ts';
import { rotateRoutes } from './rotate.ts';
import { schemaRoutes } from './schemas.ts';
import { scopeRestoreRoutes } from './scope-restore.ts';
import { searchRoutes } from './search.ts';
import { selfRoutes } from './self.ts';
import { serviceActivityRoutes } from './service-activity.ts';
import { enrollmentRoutes, serviceRoutes } from './services.ts';
import { sharedFileRoutes } from './shared-files.ts';
import { signInRoutes } from './sign-in.ts';
import { deadLetterRoutes, subscriptionRoutes } from './subscriptions.ts';
import { taskRoutes } from './tasks.ts';
import { templateRoutes } from './templates.ts';
import { tokenRoutes } from './tokens.ts';
import { versionRoutes } from './versions.ts';

/** The route of every operation. */
export const allRoutes = (parts: RouteDeps): readonly (Route | OpenRoute)[] => [
  ...authorityRoutes(parts),
  ...bulkRoutes(parts),
  ...collectionRoutes(parts),
  ...estateFileRoutes(parts),
  ...eventRoutes(parts),
  ...explainRoutes(parts),
  ...exposureRoutes(parts),
  ...hookRoutes(parts),
  ...identityRoutes(parts),
  ...inventoryRoutes(parts),
  ...keyRoutes(parts),
  ...masterRoutes(parts),
  ...minionMoveRoutes(parts),
  ...minionRoutes(parts),
  ...overviewRoutes(parts),
  ...pillarRestoreRoutes(parts),
  ...pillarRoutes(parts),
  ...secretRoutes(parts),
  ...proposalRoutes(parts),
  ...protectionRoutes(parts),
  ...referenceRoutes(parts),
  ...relocateRoutes(parts),
  ...repositoryRoutes(parts),
  ...revocationRoutes(parts),
  ...rotateRoutes(parts),
  ...schemaRoutes(parts),
  ...scopeRestoreRoutes(parts),
  ...searchRoutes(parts),
  ...selfRoutes(parts),
  ...serviceActivityRoutes(parts),
  ...enrollmentRoutes(parts),
  ...serviceRoutes(parts),
  ...sharedFileRoutes(parts),
  ...signInRoutes(parts),
  ...deadLetterRoutes(parts),
  ...subscriptionRoutes(parts),
  ...taskRoutes(parts),
  ...templateRoutes(parts),
  ...tokenRoutes(parts),
  ...versionRoutes(parts),
];
