import { protectedCertificateNameCheck } from './certificate-names.ts';
import type { ChangeCheck } from './check.ts';
import { directiveFitCheck } from './directive-fit.ts';
import { referenceCheck, schemaCheck } from './effects.ts';
import { likelySecretCheck } from './likely-secrets.ts';
import { lookupLossCheck } from './lookup-loss.ts';
import { lookupNameCheck } from './lookup-names.ts';
import { lookupStorageCheck } from './lookup-storage.ts';
import { lookupCheck } from './lookups.ts';
import { membershipLimitCheck } from './membership-limit.ts';
import { missingFieldCheck } from './missing-fields.ts';
import { newReadersCheck } from './new-readers.ts';
import { orchestrationCheck } from './orchestrations.ts';
import { valueOutlivingMinionCheck } from './outlived-values.ts';
import { permissionCheck } from './permissions.ts';
import { recipeLimitCheck, unsignableCertificateCheck } from './recipes.ts';
import { renamedScopeCheck } from './renamed-scopes.ts';
import { repositoryOverlapCheck } from './repository-overlap.ts';
import { ruleFieldCheck } from './rule-fields.ts';
import { serviceScopeCheck } from './service-scopes.ts';
import { teamReachCheck } from './team-reach.ts';
import { unknownGrainCheck } from './unknown-grains.ts';
import { validityCheck } from './validity.ts';

/** Every check, in order. If several refuse a change, the caller gets the error of the first. */
export const CHANGE_CHECKS: readonly ChangeCheck[] = [
  permissionCheck,
  newReadersCheck,
  serviceScopeCheck,
  teamReachCheck,
  repositoryOverlapCheck,
  validityCheck,
  lookupStorageCheck,
  likelySecretCheck,
  valueOutlivingMinionCheck,
  lookupNameCheck,
  directiveFitCheck,
  referenceCheck,
  schemaCheck,
  recipeLimitCheck,
  unsignableCertificateCheck,
  // The console offers to force only this one, so it follows the others that forcing waives.
  lookupLossCheck,
  protectedCertificateNameCheck,
  unknownGrainCheck,
  missingFieldCheck,
  ruleFieldCheck,
  membershipLimitCheck,
  renamedScopeCheck,
  orchestrationCheck,
  lookupCheck,
];
