import type { Answer } from '@colonnade/api-client';
import { schemaIdOf } from '@colonnade/contracts';
import { valueToYaml } from '@colonnade/value';
import { apiCommand } from '../api-command.ts';
import type { Options } from '../command.ts';
import { usageError } from '../errors.ts';
import type { Session } from '../session.ts';
import { type Field, show } from '../terminal/answers.ts';
import { readDocument } from '../terminal/input.ts';

type Schema = Answer<'GET /schemas/:id'>;

const args = { name: { help: 'the name of the pillar' } } as const;
const SCOPE_OPTIONS = {
  base: { alias: 'root', help: 'the schema in base, which holds for every minion' },
  collection: { value: 'ID', help: 'the schema for the members of this collection, and of all below it' },
} as const;

type Given = { args: { name: string }; options: Options<typeof SCOPE_OPTIONS> };

export const SCHEMAS = [
  apiCommand('schema set', {
    group: 'refuse values that do not fit a JSON Schema',
    summary: 'create or replace the schema of a pillar',
    details:
      'From then on, a change that makes the merged pillar of a minion break the schema is refused, with exit code 7. So is a schema that a minion breaks now. It needs "colonnade review enable".',
    args,
    options: {
      ...SCOPE_OPTIONS,
      schema: {
        value: 'FILE',
        help: 'a JSON Schema, YAML or JSON; "-": standard input (default: any value)',
      },
      required: { help: 'every minion of the scope must get the pillar' },
    },
    examples: [
      [`echo 'type: string' | colonnade schema set timezone --base --schema -`, 'text, wherever it is set'],
      ['schema set motd --collection shop --required', 'every member must get it'],
    ],
    calls: 'PUT /schemas/:id',
    mayBeMissing: true,
    find,
    async body({ options: { schema, required } }, out) {
      if (schema === undefined && !required) throw usageError('give --schema FILE, --required, or both');
      return { required, schema: schema === undefined ? true : await readDocument(schema, out) };
    },
    fields: schemaFields,
  }),
  apiCommand('schema delete', {
    summary: 'delete the schema of a pillar; the pillar stays',
    args,
    options: SCOPE_OPTIONS,
    examples: [['schema delete timezone --base --yes', 'without asking']],
    asks: (_, id) => `delete the schema ${id}`,
    calls: 'DELETE /schemas/:id',
    find,
  }),
  apiCommand('schema get', {
    summary: 'show the schema of a pillar',
    args,
    options: SCOPE_OPTIONS,
    examples: [['schema get timezone --base', 'with its JSON Schema as YAML']],
    calls: 'GET /schemas/:id',
    find,
    shows: showSchema,
  }),
  apiCommand('schema list', {
    summary: 'list the schemas of pillars',
    examples: [['schema list', 'all of them']],
    calls: 'GET /schemas',
    columns: {
      SCOPE: scopeText,
      NAME: 'name',
      REQUIRED: requiredText,
      BY: 'updated_by',
      CHANGED: 'updated_at',
    },
  }),
];

/** @throws ColonnadeError `misconfigured` */
async function find(_: unknown, { args: { name }, options: { base, collection } }: Given): Promise<string> {
  if (base === (collection !== undefined)) throw usageError('give either --base or --collection ID');
  if (collection?.includes(':')) throw usageError('--collection: the id of a collection has no colon');
  return schemaIdOf({ collectionId: collection, name });
}

function scopeText({ collection_id: id }: Schema): string {
  return id === null ? 'base' : `collection ${id}`;
}

function requiredText({ required }: Schema): string {
  return required ? 'yes' : 'no';
}

function schemaFields(schema: Schema): Field[] {
  return [
    ['name', schema.name],
    ['scope', scopeText(schema)],
    ['required', requiredText(schema)],
    ['changed', `${schema.updated_at} by ${schema.updated_by}`],
    ['etag', schema.etag],
  ];
}

async function showSchema(session: Session, schema: Schema): Promise<void> {
  await show(session, schema, schemaFields);
  if (!session.json) await session.out.write(`\n${valueToYaml(schema.schema)}`);
}
