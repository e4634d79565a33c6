// Written by `npm run generate`.
import { AUTHORITY_OPERATIONS } from './authorities.ts';
import { COLLECTION_OPERATIONS } from './collections.ts';
import { REFERENCE_OPERATIONS } from './effects.ts';
import { ESTATE_FILE_OPERATIONS } from './estate-files.ts';
import { EXPLAIN_OPERATIONS } from './explain.ts';
import { EXPOSURE_OPERATIONS } from './exposure.ts';
import { HISTORY_OPERATIONS } from './history.ts';
import { HOOK_OPERATIONS } from './hooks.ts';
import { IDENTITY_OPERATIONS } from './identity.ts';
import { BULK_OPERATIONS } from './import.ts';
import { INVENTORY_OPERATIONS } from './inventories.ts';
import { KEY_OPERATIONS } from './keys.ts';
import { MASTER_OPERATIONS } from './masters.ts';
import { MINION_OPERATIONS } from './minions.ts';
import { OVERVIEW_OPERATIONS } from './overview.ts';
import { PILLAR_ACCESS_OPERATIONS } from './pillar-access.ts';
import { PILLAR_OPERATIONS, REVEAL_OPERATIONS } from './pillars.ts';
import { PROPOSAL_OPERATIONS } from './proposals.ts';
import { PROTECTION_OPERATIONS } from './protections.ts';
import { REPOSITORY_OPERATIONS } from './repositories.ts';
import { ROTATION_OPERATIONS } from './rotation.ts';
import { SCHEMA_OPERATIONS } from './schemas.ts';
import { SEARCH_OPERATIONS } from './search.ts';
import { SELF_OPERATIONS } from './self.ts';
import { SERVICE_ACTIVITY_OPERATIONS } from './service-activity.ts';
import { SERVICE_OPERATIONS } from './services.ts';
import { SHARED_FILE_OPERATIONS } from './shared-files.ts';
import { SIGN_IN_OPERATIONS } from './sign-in.ts';
import { SUBSCRIPTION_OPERATIONS } from './subscriptions.ts';
import { TASK_OPERATIONS } from './tasks.ts';
import { TEMPLATE_OPERATIONS } from './templates.ts';
import { TOKEN_OPERATIONS } from './tokens.ts';

export * from './authorities.ts';
export * from './collections.ts';
export * from './common.ts';
export * from './effects.ts';
export * from './estate-files.ts';
export * from './explain.ts';
export * from './exposure.ts';
export * from './field-descriptions.ts';
export * from './file-scope.ts';
export * from './history.ts';
export * from './hooks.ts';
export * from './identity.ts';
export * from './import.ts';
export * from './inventories.ts';
export * from './keys.ts';
export * from './masters.ts';
export * from './minions.ts';
export * from './operation.ts';
export * from './overview.ts';
export * from './pillar-access.ts';
export * from './pillars.ts';
export * from './proposals.ts';
export * from './protections.ts';
export * from './repositories.ts';
export * from './roles.ts';
export * from './rotation.ts';
export * from './schemas.ts';
export * from './search.ts';
export * from './self.ts';
export * from './service-activity.ts';
export * from './services.ts';
export * from './shared-files.ts';
export * from './sign-in.ts';
export * from './subscriptions.ts';
export * from './tasks.ts';
export * from './templates.ts';
export * from './tokens.ts';

/** Every operation of the HTTP API. */
export const OPERATIONS = [
  ...PILLAR_OPERATIONS,
  ...HISTORY_OPERATIONS,
  ...SEARCH_OPERATIONS,
  ...BULK_OPERATIONS,
  ...REVEAL_OPERATIONS,
  ...COLLECTION_OPERATIONS,
  ...MASTER_OPERATIONS,
  ...SERVICE_OPERATIONS,
  ...SUBSCRIPTION_OPERATIONS,
  ...IDENTITY_OPERATIONS,
  ...SHARED_FILE_OPERATIONS,
  ...TEMPLATE_OPERATIONS,
  ...TASK_OPERATIONS,
  ...MINION_OPERATIONS,
  ...INVENTORY_OPERATIONS,
  ...TOKEN_OPERATIONS,
  ...KEY_OPERATIONS,
  ...SELF_OPERATIONS,
  ...EXPLAIN_OPERATIONS,
  ...OVERVIEW_OPERATIONS,
  ...HOOK_OPERATIONS,
  ...AUTHORITY_OPERATIONS,
  ...REFERENCE_OPERATIONS,
  ...ESTATE_FILE_OPERATIONS,
  ...EXPOSURE_OPERATIONS,
  ...PILLAR_ACCESS_OPERATIONS,
  ...PROPOSAL_OPERATIONS,
  ...PROTECTION_OPERATIONS,
  ...REPOSITORY_OPERATIONS,
  ...ROTATION_OPERATIONS,
  ...SCHEMA_OPERATIONS,
  ...SERVICE_ACTIVITY_OPERATIONS,
  ...SIGN_IN_OPERATIONS,
] as const;

/** `DELETE /services/:id` */
export type OperationName = (typeof OPERATIONS)[number]['name'];
