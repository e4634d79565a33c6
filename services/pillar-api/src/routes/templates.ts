import { randomBytes } from 'node:crypto';
import { ColonnadeError, missingRecordErrorOptions, type ScopeTarget } from '@colonnade/contracts';
import { fromPlain, type Value } from '@colonnade/value';
import type { Principal } from '../auth/authenticate.ts';
import {
  createPermissionFilter,
  requirePermissionOn,
  requireSaltControlNamePermission,
} from '../auth/rights.ts';
import { iterateRows } from '../estate/estate.ts';
import { buildTemplateEvent } from '../estate/estate-events.ts';
import { toCreatePreconditionError } from '../http/etag.ts';
import { createRecordHandlers } from '../http/record-handlers.ts';
import { implement, type Route } from '../http/route.ts';
import { parseIdentityBlock } from '../tasks/identity-block.ts';
import {
  draftTemplateDefaults,
  readTemplateDefaults,
  toDefaultsConflictError,
} from '../tasks/template-defaults.ts';
import type { RouteDeps } from './deps.ts';
import { toPillarView, toTemplateView } from './views.ts';

/**
 * Routes for task templates and the defaults that each user saves for them. A template is a name and a JSON Schema that
 * a task's pillars must match.
 */
export function templateRoutes({ estate, kms, schemas, idempotency }: RouteDeps): readonly Route[] {
  const templates = createRecordHandlers(estate, {
    noun: 'template',
    find: ({ tpl_id }: { tpl_id: string }) => estate.store.getTemplate(tpl_id),
    view: toTemplateView,
    target: ({ id }) => toScopeTarget(id),
    large: { getCursor: ({ id }) => id, getSizedValue: ({ schema }) => schema },
  });
  const checkSchema = async (principal: Principal, schema: Value) => {
    await schemas.check(principal.rateKey, schema);
    parseIdentityBlock(schema);
  };
  const readSavedDefaults = async (principal: Principal, templateId: string) => {
    const isVisible = await createPermissionFilter(principal, 'estate:read');
    return (await readTemplateDefaults(estate.store, templateId, principal.sub)).filter(isVisible);
  };
  const readDefaultsView = async (principal: Principal, templateId: string) => {
    const saved = await readSavedDefaults(principal, templateId);
    const incarnation = await estate.incarnation();
    return { items: saved.map((pillar) => toPillarView(pillar, incarnation)) };
  };
  return [
    implement('POST /tasks/templates', async (input) => {
      const { principal, body, conditions } = input;
      const id = body.id ?? randomBytes(12).toString('hex');
      await requirePermissionOn(principal, 'pillar:write', toScopeTarget(id));
      await checkSchema(principal, body.schema);
      const { replayed, view } = await idempotency.once(
        input,
        'POST /tasks/templates',
        async (buildReplayRow) => {
          const record = { id, name: body.name, schema: body.schema };
          const replayData = fromPlain({ id });
          const result = await estate
            .submit({
              actor: input.actor,
              door: 'task',
              mutations: [{ kind: 'template.put', expect: 'absent', record }],
              events: [buildTemplateEvent('template.created', record)],
              idempotency: buildReplayRow(replayData),
            })
            .catch((error) => {
              throw toCreatePreconditionError(error, conditions);
            });
          return { result, replayData };
        },
        // A repeated request gets the template as it is now.
        async (replayData) => {
          const template = await templates.find({
            ...input,
            params: { tpl_id: (replayData as { id: string }).id },
          });
          return { view: toTemplateView(template, await estate.incarnation()) };
        },
      );
      return { body: view, location: `/tasks/templates/${encodeURIComponent(view.id)}`, replayed };
    }),
    implement(
      'GET /tasks/templates',
      templates.list((page) => estate.store.listTemplates(page)),
    ),
    implement('GET /tasks/templates/:tpl_id', templates.get),
    implement(
      'PUT /tasks/templates/:tpl_id',
      templates.change(async (template, { principal, body }) => {
        await checkSchema(principal, body.schema);
        const record = { id: template.id, ...body };
        return {
          record: { ...template, ...body },
          door: 'task',
          mutations: [{ kind: 'template.put', expect: template.tick, record }],
          events: [buildTemplateEvent('template.updated', record)],
        };
      }),
    ),
    // Also deletes every user's defaults for the template.
    implement(
      'DELETE /tasks/templates/:tpl_id',
      templates.remove(async (template) => {
        const { id, tick } = template;
        const filter = { tgtTypes: ['task_tpl'], tgtId: id } as const;
        const rows = await Array.fromAsync(iterateRows((page) => estate.store.listPillars(filter, page)));
        return {
          door: 'task',
          mutations: [
            ...rows.map(
              (pillar) => ({ kind: 'pillar.delete', pid: pillar.pid, expectTick: pillar.tick }) as const,
            ),
            { kind: 'template.delete', id, expect: tick },
          ],
          events: [buildTemplateEvent('template.deleted', template)],
          known: rows,
        };
      }),
    ),
    implement('GET /tasks/template/:tpl_id/with-defaults', async (input) => {
      const { principal } = input;
      const { id, name, schema: templateSchema, tick: clock } = await templates.find(input);
      const saved = await readSavedDefaults(principal, id);
      const values = new Map(
        saved.filter((pillar) => !pillar.isSecret).map((pillar) => [pillar.name, pillar.value]),
      );
      const secrets = saved.filter((pillar) => pillar.isSecret).map((pillar) => pillar.name);
      const { schema, applied, leftOut } = await schemas.applyDefaults(
        principal.rateKey,
        templateSchema,
        values,
      );
      return { body: { id, name, schema, applied, secrets, left_out: leftOut, clock } };
    }),
    implement('GET /tasks/template/:tpl_id/defaults', async ({ principal, params: { tpl_id } }) => {
      const template = await estate.store.getTemplate(tpl_id);
      if (template === undefined)
        throw new ColonnadeError(
          'not_found',
          'there is no such template',
          missingRecordErrorOptions('template'),
        );
      return { body: await readDefaultsView(principal, tpl_id) };
    }),
    // Sets and removes defaults in one transaction. They belong to the caller, so If-Match is not needed.
    implement('PUT /tasks/template/:tpl_id/defaults', async (input) => {
      const { principal, body } = input;
      const { id } = await templates.find({ ...input, permission: 'estate:read' });
      for (const { name } of body.pillars) requireSaltControlNamePermission(principal, name);
      const change = { pillars: body.pillars, remove: body.remove ?? [] };
      const mutations = await draftTemplateDefaults({ store: estate.store, kms }, input, id, change);
      if (mutations.length > 0) {
        await estate.submit({ door: 'task', actor: input.actor, mutations }).catch((error) => {
          throw toDefaultsConflictError(error);
        });
      }
      return { body: await readDefaultsView(principal, id) };
    }),
  ];
}

function toScopeTarget(id: string): ScopeTarget {
  return { tgtType: 'task_tpl', tgtId: id };
}
