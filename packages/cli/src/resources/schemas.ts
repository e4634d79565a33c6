import type { OperationResponse } from '@colonnade/api-client';
import { formatSchemaId } from '@colonnade/contracts';
import { valueToYaml } from '@colonnade/value';
import { defineApiCommand } from '../api-command.ts';
import type { ParsedOptions } from '../command.ts';
import { usageError } from '../errors.ts';
import type { Session } from '../session.ts';
import { readDocument } from '../terminal/input.ts';
import { type OutputField, showResult } from '../terminal/results.ts';
import { formatAgeAndTime } from '../terminal/times.ts';

type Schema = OperationResponse<'GET /schemas/:id'>;

const args = { name: { help: 'the name of the pillar' } } as const;
const SCOPE_OPTIONS = {
  base: { alias: 'root', help: 'the schema in base, which applies to every minion' },
  collection: { value: 'ID', help: 'the schema for the members of this collection and its descendants' },
} as const;

type SchemaInput = { args: { name: string }; options: ParsedOptions<typeof SCOPE_OPTIONS> };

export const SCHEMA_COMMANDS = [
  defineApiCommand('schema set', {
    group: 'reject values that do not match a JSON Schema',
    summary: 'create or replace the schema of a pillar',
    details:
      'Once a schema is set, any change that would make a minion’s merged pillar violate it is refused with exit code 7. A schema that a minion already violates is refused too.',
    args,
    options: {
      ...SCOPE_OPTIONS,
      schema: {
        value: 'FILE',
        help: 'a JSON Schema in YAML or JSON; use "-" for stdin (default: any value)',
      },
      required: { help: 'every minion in the scope must get the pillar' },
    },
    examples: [
      [
        `echo 'type: string' | colonnade schema set timezone --base --schema -`,
        'must be a string wherever it is set',
      ],
      ['schema set motd --collection shop --required', 'every member must get it'],
    ],
    calls: 'PUT /schemas/:id',
    allowMissing: true,
    findId: findSchemaId,
    async body({ options: { schema, required } }, out) {
      if (schema === undefined && !required) throw usageError('specify --schema FILE, --required, or both');
      return { required, schema: schema === undefined ? true : await readDocument(schema, out) };
    },
    fields: getSchemaFields,
  }),
  defineApiCommand('schema delete', {
    summary: 'delete a pillar’s schema, keeping the pillar',
    args,
    options: SCOPE_OPTIONS,
    examples: [['schema delete timezone --base --yes', 'without asking']],
    confirmation: (_, id) => `delete the schema ${id}`,
    calls: 'DELETE /schemas/:id',
    findId: findSchemaId,
  }),
  defineApiCommand('schema get', {
    summary: 'show the schema of a pillar',
    args,
    options: SCOPE_OPTIONS,
    examples: [['schema get timezone --base', 'prints the JSON Schema as YAML']],
    calls: 'GET /schemas/:id',
    findId: findSchemaId,
    print: showSchema,
  }),
  defineApiCommand('schema list', {
    summary: 'list the schemas of pillars',
    examples: [['schema list', 'all of them']],
    calls: 'GET /schemas',
    columns: {
      SCOPE: formatScope,
      NAME: 'name',
      REQUIRED: formatRequired,
      BY: 'updated_by',
      CHANGED: 'updated_at',
    },
  }),
];

/** @throws ColonnadeError `misconfigured` */
async function findSchemaId(
  _: unknown,
  { args: { name }, options: { base, collection } }: SchemaInput,
): Promise<string> {
  if (base === (collection !== undefined)) throw usageError('specify either --base or --collection ID');
  if (collection?.includes(':')) throw usageError('--collection: a collection ID cannot contain a colon');
  return formatSchemaId({ collectionId: collection, name });
}

function formatScope({ collection_id: id }: Schema): string {
  return id === null ? 'base' : `collection ${id}`;
}

function formatRequired({ required }: Schema): string {
  return required ? 'yes' : 'no';
}

function getSchemaFields(schema: Schema): OutputField[] {
  return [
    ['name', schema.name],
    ['scope', formatScope(schema)],
    ['required', formatRequired(schema)],
    ['changed', `${schema.updated_at} by ${schema.updated_by}`],
    ['etag', schema.etag],
  ];
}

async function showSchema(session: Session, schema: Schema): Promise<void> {
  await showResult(session, schema, getSchemaFields, ({ name, required, updated_at, updated_by }) => ({
    fields: { name, scope: formatScope(schema), required, changed: formatAgeAndTime(updated_at, updated_by) },
  }));
  if (!session.json) await session.out.write(`\n${valueToYaml(schema.schema)}`);
}
