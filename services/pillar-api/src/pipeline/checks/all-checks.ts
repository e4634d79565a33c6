import { certificateNameCheck } from './certificate-names.ts';
import type { ChangeCheck } from './check.ts';
import { referenceCheck, schemaCheck } from './effects.ts';
import { outlivedValueCheck } from './outlived-values.ts';
import { permissionCheck } from './permissions.ts';
import { certificateCheck, recipeLimitCheck } from './recipes.ts';
import { renamedScopeCheck } from './renamed-scopes.ts';
import { ruleFieldCheck } from './rule-fields.ts';
import { syntaxCheck } from './syntax.ts';
import { validityCheck } from './validity.ts';

/** Every check, in order. If several refuse a change, the caller gets the error of the first. */
export const CHANGE_CHECKS: readonly ChangeCheck[] = [
  permissionCheck,
  validityCheck,
  outlivedValueCheck,
  syntaxCheck,
  referenceCheck,
  schemaCheck,
  recipeLimitCheck,
  certificateCheck,
  certificateNameCheck,
  ruleFieldCheck,
  renamedScopeCheck,
];
