import { defineApiCommand, IF_MATCH_OPTION, readModifyWrite } from '../api-command.ts';
import { defineCommand } from '../command.ts';
import { describeTemplate } from '../descriptions/tasks.ts';
import {
  NAMED_VALUES_OPTIONS,
  printSavedSecretSummaries,
  readDocument,
  readNamedValues,
} from '../terminal/input.ts';
import { toOptionalList } from '../terminal/option-values.ts';
import {
  formatPillarValue,
  getAllFields,
  PILLAR_COLUMNS,
  showResult,
  showTable,
} from '../terminal/results.ts';

const args = { id: { help: 'template' } } as const;

export const TEMPLATE_COMMANDS = [
  defineApiCommand('template create', {
    group: 'define which pillars a task takes',
    summary: 'create a task template',
    args: { id: { help: 'the template’s ID, which cannot be changed later' } },
    options: {
      name: { value: 'NAME', orArgument: true, help: 'display name (default: the ID)' },
      schema: { value: 'FILE', required: true, help: 'its JSON Schema in YAML or JSON; use "-" for stdin' },
    },
    examples: [['template create deploy --name "Deploy a version" --schema deploy.json', 'from a file']],
    calls: 'POST /tasks/templates',
    body: async ({ args: { id }, options: { name = id, schema } }) => ({
      id,
      name,
      schema: await readDocument(schema),
    }),
  }),
  defineCommand({
    path: 'template defaults',
    summary: 'show or change your defaults for a task template',
    details:
      'Saves the values you specify and removes those named by --remove. Other defaults are kept. Secrets are masked.',
    args,
    options: {
      ...NAMED_VALUES_OPTIONS,
      remove: { value: 'NAME', repeat: true, help: 'remove this default; repeatable' },
    },
    examples: [
      ['template defaults deploy', 'what you saved'],
      [
        'template defaults deploy --values defaults.yaml --remove version',
        'change some defaults and remove one',
      ],
    ],
    calls: ['PUT /tasks/template/:tpl_id/defaults'],
    async run(session, { args: { id }, options }) {
      const api = session.api();
      const params = { tpl_id: id };
      const pillars = await readNamedValues(session.out, options);
      const isChange = pillars.length > 0 || options.remove.length > 0;
      const body = { pillars, remove: toOptionalList(options.remove) };
      const defaults = await (isChange
        ? api.call('PUT /tasks/template/:tpl_id/defaults', { params, body })
        : api.call('GET /tasks/template/:tpl_id/defaults', { params }));
      printSavedSecretSummaries(session.out, pillars);
      if (session.json) return await session.out.json(defaults);
      if (!session.isHumanReadable) return await showTable(session, defaults.items, PILLAR_COLUMNS);
      if (isChange) session.out.note(`Saved your defaults for template ${id}`);
      if (isChange && defaults.items.length === 0) return;
      await showTable(session, defaults.items, {
        NAME: 'name',
        VALUE: formatPillarValue,
        CHANGED: 'updated_at',
      });
    },
  }),
  defineApiCommand('template delete', {
    summary: 'delete a task template and everyone’s defaults for it',
    args,
    examples: [['template delete deploy --yes', 'without asking']],
    confirmation: ({ id }) => `delete template ${id} and everyone's defaults for it`,
    calls: 'DELETE /tasks/templates/:tpl_id',
  }),
  defineCommand({
    path: 'template get',
    summary: 'show a task template with its JSON Schema',
    args,
    options: {
      'with-defaults': { help: 'include your saved defaults in the schema; secrets appear by name only' },
    },
    examples: [
      ['template get deploy', 'the template alone'],
      ['template get deploy --with-defaults', 'with your defaults filled in'],
    ],
    async run(session, { args, options }) {
      const name = options['with-defaults']
        ? 'GET /tasks/template/:tpl_id/with-defaults'
        : 'GET /tasks/templates/:tpl_id';
      await showResult(
        session,
        await session.api().call(name, { params: { tpl_id: args.id } }),
        getAllFields,
        describeTemplate,
      );
    },
  }),
  defineApiCommand('template list', {
    summary: 'list task templates',
    examples: [['template list', 'all of them']],
    calls: 'GET /tasks/templates',
    columns: { ID: 'id', NAME: 'name', BY: 'updated_by', CHANGED: 'updated_at' },
  }),
  defineCommand({
    path: 'template set',
    summary: 'change a task template’s name or schema',
    args,
    options: {
      name: { value: 'NAME', orArgument: true, help: 'the new display name' },
      schema: { value: 'FILE', help: 'its JSON Schema in YAML or JSON; use "-" for stdin' },
      ...IF_MATCH_OPTION,
    },
    examples: [['template set deploy --schema deploy.json', 'replace the schema']],
    calls: ['PUT /tasks/templates/:tpl_id'],
    run(session, { args: { id }, options }) {
      const record = { params: { tpl_id: id }, etag: options['if-match'] };
      return readModifyWrite(session, 'PUT /tasks/templates/:tpl_id', record, async (before) => ({
        name: options.name ?? before.name,
        schema: options.schema === undefined ? before.schema : await readDocument(options.schema),
      }));
    },
  }),
];
