export { checkCompliance, listExpectedDirectives, type SaltStateResult } from './compliance.ts';
export { looksLikeDefinition, parsePolicyDefinition } from './definitions.ts';
export { explainPolicies } from './explain.ts';
export { replaceDefinitionsWithPolicies } from './fold.ts';
export { getDefinitionKind } from './kinds.ts';
export { type RepositoryFiles, readTechniqueLibrary, type TechniqueLibraryEntry } from './library.ts';
