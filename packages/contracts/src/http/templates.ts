import { z } from 'zod';
import { int, zValue } from '../bus/codec.ts';
import { LIMITS } from '../limits.ts';
import { zNewTemplateId, zPillarName } from '../names.ts';
import { zCollectionName } from './collections.ts';
import { pageSchema, secretField, secretIfRefusedOrMarked, zPageQuery, zTime } from './common.ts';
import { defineOperation } from './operation.ts';
import { zPillarView } from './pillars.ts';

const zTemplateName = zCollectionName;

/** `POST /tasks/templates`. The schema uses JSON Schema draft 2020-12, or draft-07 if `$schema` says so. */
export const zTemplateCreate = z.strictObject({
  id: zNewTemplateId.optional(),
  name: zTemplateName,
  schema: zValue,
});

export const zTemplateUpdate = z.strictObject({ name: zTemplateName, schema: zValue });

export const zTemplateView = z.strictObject({
  id: z.string(),
  name: z.string(),
  schema: zValue,
  created_by: z.string(),
  updated_by: z.string(),
  created_at: zTime,
  updated_at: zTime,
  clock: int(),
  etag: z.string(),
});
export const zTemplatePage = pageSchema(zTemplateView);

export const zTemplateWithDefaults = z.strictObject({
  id: z.string(),
  name: z.string(),
  /** The template's schema, with the caller's saved values filled in as `default`s. */
  schema: zValue,
  /** The names of the saved values that were filled in. */
  applied: z.array(z.string()),
  /** The names of the saved secrets, whose values are never shown. */
  secrets: z.array(z.string()),
  left_out: z.array(
    z.strictObject({
      name: z.string(),
      /**
       * Why the saved value was left out: the schema has no such property, the value violates the schema, or other
       * defaults rule out every branch that has the property.
       */
      reason: z.enum(['no_property', 'breaks_schema', 'other_branch']),
    }),
  ),
  /** The clock of the template's last change. */
  clock: int(),
});

const zNamedPillarValue = z.strictObject({
  name: zPillarName,
  value: secretField(zValue, secretIfRefusedOrMarked),
  is_secret: z.boolean('must be true or false').optional(),
});
export type NamedPillarValue = z.infer<typeof zNamedPillarValue>;

const tooManyMessage = `more than ${LIMITS.pillarsPerTask} pillars`;
export const zPillarNames = z.array(zPillarName).max(LIMITS.pillarsPerTask, tooManyMessage);
export const zNamedPillarValues = z
  .array(zNamedPillarValue)
  .max(LIMITS.pillarsPerTask, tooManyMessage)
  .refine(
    (values) => new Set(values.map(({ name }) => name)).size === values.length,
    'a name is listed twice',
  );

/** `PUT /tasks/template/{tpl_id}/defaults`. Defaults that appear in neither list are left unchanged. */
export const zTemplateDefaultsPut = z.strictObject({
  pillars: zNamedPillarValues,
  remove: zPillarNames.optional(),
});

/** A user's defaults for one template, with secrets masked. */
export const zTemplateDefaultsView = z.strictObject({ items: z.array(zPillarView) });

export const TEMPLATE_OPERATIONS = [
  defineOperation('POST /tasks/templates', {
    summary: 'Creates a task template',
    permission: 'pillar:write',
    scope: 'target',
    team: 'never',
    audited: { resource: 'tasktemplates', subresource: null },
    idempotency: 'kept',
    body: zTemplateCreate,
    answer: zTemplateView,
    status: 201,
    fields: { name: 'Display name.' },
    example: {
      body: {
        id: 'deploy',
        name: 'Deploy',
        schema: {
          type: 'object',
          properties: { version: { type: 'string' }, password: { type: 'string', minLength: 8 } },
          required: ['version'],
        },
      },
    },
  }),
  defineOperation('GET /tasks/templates', {
    summary: 'Lists task templates',
    permission: 'estate:read',
    scope: 'target',
    team: 'own',
    audited: { resource: 'tasktemplates', subresource: null },
    query: zPageQuery,
    answer: zTemplatePage,
  }),
  defineOperation('GET /tasks/templates/:tpl_id', {
    summary: 'Shows one task template',
    permission: 'estate:read',
    scope: 'target',
    team: 'own',
    audited: { resource: 'tasktemplates', subresource: null },
    answer: zTemplateView,
    example: { params: { tpl_id: 'deploy' } },
  }),
  defineOperation('PUT /tasks/templates/:tpl_id', {
    summary: 'Changes a task template',
    permission: 'pillar:write',
    scope: 'target',
    team: 'never',
    audited: { resource: 'tasktemplates', subresource: null },
    body: zTemplateUpdate,
    answer: zTemplateView,
    fields: { name: 'Display name.' },
    ifMatch: '/tasks/templates/:tpl_id',
    example: {
      params: { tpl_id: 'deploy' },
      body: {
        name: 'Deploy an application',
        schema: {
          type: 'object',
          properties: { version: { type: 'string' }, password: { type: 'string', minLength: 8 } },
          required: ['version'],
        },
      },
    },
  }),
  defineOperation('DELETE /tasks/templates/:tpl_id', {
    summary: "Deletes a template that has no running tasks, along with every user's saved defaults",
    permission: 'pillar:write',
    scope: 'target',
    team: 'never',
    audited: { resource: 'tasktemplates', subresource: null },
    ifMatch: '/tasks/templates/:tpl_id',
    example: { params: { tpl_id: 'deploy' } },
  }),
  defineOperation('GET /tasks/template/:tpl_id/with-defaults', {
    summary: "Shows the template's schema with the caller's saved defaults",
    permission: 'estate:read',
    scope: 'target',
    team: 'own',
    audited: { resource: 'tasktemplates', subresource: 'with-defaults' },
    answer: zTemplateWithDefaults,
    example: { params: { tpl_id: 'deploy' } },
  }),
  defineOperation('GET /tasks/template/:tpl_id/defaults', {
    summary: "Shows the caller's saved defaults",
    permission: 'estate:read',
    scope: 'target',
    team: 'own',
    audited: { resource: 'tasktemplates', subresource: 'defaults' },
    answer: zTemplateDefaultsView,
    example: { params: { tpl_id: 'deploy' } },
  }),
  defineOperation('PUT /tasks/template/:tpl_id/defaults', {
    summary: "Saves or removes the caller's defaults",
    permission: 'pillar:write',
    scope: 'target',
    team: 'never',
    audited: { resource: 'tasktemplates', subresource: 'defaults' },
    body: zTemplateDefaultsPut,
    answer: zTemplateDefaultsView,
    fields: { remove: 'Names of saved defaults to remove.' },
    example: {
      params: { tpl_id: 'deploy' },
      body: { pillars: [{ name: 'version', value: '1.2' }], remove: ['password'] },
    },
  }),
] as const;
