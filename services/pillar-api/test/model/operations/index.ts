import { COLLECTION_OPERATIONS } from './collections.ts';
import { GIT_OPERATIONS } from './git.ts';
import { HISTORY_OPERATIONS } from './history.ts';
import { IMPORT_OPERATIONS } from './imports.ts';
import { LOOKUP_OPERATIONS } from './lookups.ts';
import { MINION_OPERATIONS } from './minions.ts';
import type { Operation } from './operation.ts';
import { PILLAR_OPERATIONS } from './pillars.ts';
import { REVIEW_OPERATIONS } from './reviews.ts';
import { SCHEMA_OPERATIONS } from './schemas.ts';
import { SERVICE_OPERATIONS } from './services.ts';
import { TASK_OPERATIONS } from './tasks.ts';

/** Every kind of step. */
export const MODEL_OPERATIONS: Record<string, Operation> = {
  ...PILLAR_OPERATIONS,
  ...HISTORY_OPERATIONS,
  ...COLLECTION_OPERATIONS,
  ...MINION_OPERATIONS,
  ...SERVICE_OPERATIONS,
  ...LOOKUP_OPERATIONS,
  ...TASK_OPERATIONS,
  ...SCHEMA_OPERATIONS,
  ...REVIEW_OPERATIONS,
  ...IMPORT_OPERATIONS,
  ...GIT_OPERATIONS,
};
