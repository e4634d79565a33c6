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
import { membershipPreviewRoutes } from './membership-preview.ts';
import { minionMoveRoutes } from './minion-move.ts';
import { minionRoutes } from './minions.ts';
import { overviewRoutes } from './overview.ts';
import { pillarAccessRoutes } from './pillar-access.ts';
import { pillarPreviewRoutes } from './pillar-preview.ts';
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
export const allRoutes = (deps: RouteDeps): readonly (Route | OpenRoute)[] => [
  ...authorityRoutes(deps),
  ...bulkRoutes(deps),
  ...collectionRoutes(deps),
  ...estateFileRoutes(deps),
  ...eventRoutes(deps),
  ...explainRoutes(deps),
  ...exposureRoutes(deps),
  ...hookRoutes(deps),
  ...identityRoutes(deps),
  ...inventoryRoutes(deps),
  ...keyRoutes(deps),
  ...masterRoutes(deps),
  ...membershipPreviewRoutes(deps),
  ...minionMoveRoutes(deps),
  ...minionRoutes(deps),
  ...overviewRoutes(deps),
  ...pillarAccessRoutes(deps),
  ...pillarPreviewRoutes(deps),
  ...pillarRestoreRoutes(deps),
  ...pillarRoutes(deps),
  ...secretRoutes(deps),
  ...proposalRoutes(deps),
  ...protectionRoutes(deps),
  ...referenceRoutes(deps),
  ...relocateRoutes(deps),
  ...repositoryRoutes(deps),
  ...revocationRoutes(deps),
  ...rotateRoutes(deps),
  ...schemaRoutes(deps),
  ...scopeRestoreRoutes(deps),
  ...searchRoutes(deps),
  ...selfRoutes(deps),
  ...serviceActivityRoutes(deps),
  ...enrollmentRoutes(deps),
  ...serviceRoutes(deps),
  ...sharedFileRoutes(deps),
  ...signInRoutes(deps),
  ...deadLetterRoutes(deps),
  ...subscriptionRoutes(deps),
  ...taskRoutes(deps),
  ...templateRoutes(deps),
  ...tokenRoutes(deps),
  ...versionRoutes(deps),
];
