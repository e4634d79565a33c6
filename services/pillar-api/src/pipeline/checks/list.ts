import { certificateNames } from './certificate-names.ts';
import type { Check } from './check.ts';
import { references, schemas } from './effects.ts';
import { outlived } from './outlived.ts';
import { certificates, recipeLimit } from './recipes.ts';
import { renamedScopes } from './renamed-scopes.ts';
import { rights } from './rights.ts';
import { ruleFields } from './rule-fields.ts';
import { syntax } from './syntax.ts';
import { validity } from './validity.ts';

/** Every check, in order. If several refuse a change, the caller gets the error of the first. */
export const CHECKS: readonly Check[] = [
  rights,
  validity,
  outlived,
  syntax,
  references,
  schemas,
  recipeLimit,
  certificates,
  certificateNames,
  ruleFields,
  renamedScopes,
];
