export { type AdoptionReport, adopt, type ConfirmedAdoption } from './adopt.ts';
export { type AdoptFields, SALT_BOX_FIELDS } from './fields.ts';
export { type AdoptionPlan, planAdoption } from './plan.ts';
export type { AdoptOptions } from './source.ts';
export type { AdoptionProblem } from './validate-document.ts';
