export { type AdoptionReport, adoptPillarDocuments, type ConfirmedAdoptOptions } from './adopt.ts';
export { SALT_BOX_FIELDS, type SourceFieldNames } from './fields.ts';
export { type AdoptionPlan, planAdoption } from './plan.ts';
export type { AdoptOptions } from './source.ts';
export type { AdoptionProblem } from './validate-document.ts';
