export { claimsToDefine, kindOf, readDefinition } from './definitions.ts';
export { foldPolicies } from './fold.ts';
export { explainPolicies } from './view.ts';
