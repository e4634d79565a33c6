export { checkCompliance, listExpected, type StateReturn } from './compliance.ts';
export { claimsToDefine, readDefinition } from './definitions.ts';
export { foldPolicies } from './fold.ts';
export { kindOf } from './kinds.ts';
export { type LibraryEntry, type RepositoryFiles, readLibrary } from './library.ts';
export { explainPolicies } from './view.ts';
