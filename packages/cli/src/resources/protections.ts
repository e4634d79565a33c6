import type { OperationResponse } from '@colonnade/api-client';
import { buildConditionalHeaders, defineApiCommand } from '../api-command.ts';
import { defineCommand } from '../command.ts';
import { usageError } from '../errors.ts';
import type { Session } from '../session.ts';
import { parseIntegerOption } from '../terminal/option-values.ts';
import { describeRecord } from '../terminal/record-description.ts';
import { formatValue, type OutputField, printWarnings, showResult } from '../terminal/results.ts';

type Protection = OperationResponse<'GET /protections/:id'>;

const args = { name: { help: 'protection' } } as const;
const TOKEN_OPTION = {
  token: {
    value: 'ID',
    repeat: true,
    help: 'accept this API token although it is newer than the protection; repeatable',
  },
} as const;

export const PROTECTION_COMMANDS = [
  defineApiCommand('protection set', {
    group: 'require a second person for changes to some minions',
    summary: 'create a protection, or replace all its settings',
    details:
      'Changing a protection requires approval under that protection. An API token created after the protection cannot approve, be trusted or be on call unless --token lists it, so create the approvers’ tokens first.',
    args: { name: { help: 'its name: a–z 0–9 . _ -' } },
    options: {
      collection: { value: 'ID', help: 'protect the members of this collection and its descendants' },
      base: { alias: 'root', help: 'protect all minions' },
      approver: { value: 'USER', repeat: true, help: 'a user who may approve; repeatable' },
      'approver-group': {
        value: 'GROUP',
        repeat: true,
        help: 'a sign-in group whose members may approve or, if people don’t sign in, a team; repeatable',
      },
      approvals: { value: 'N', help: 'number of approvals required (default: 1)' },
      via: { value: 'REPOSITORY', help: 'let this repository’s CI apply changes without approval' },
      trust: {
        value: 'USER:KIND',
        repeat: true,
        help: 'a user who needs no approval for tasks, inventories or deletions (of minions); without KIND, for all three; repeatable',
      },
      'on-call': {
        value: 'USER',
        repeat: true,
        help: 'a user who may use --emergency, besides admins; repeatable',
      },
      ...TOKEN_OPTION,
    },
    examples: [
      [
        'protection set prod --collection prod --approver lead --approver deputy',
        'one of the two must approve',
      ],
    ],
    calls: 'PUT /protections/:id',
    allowMissing: true,
    body({ options }) {
      const { collection, base, approver, approvals, via, trust, token } = options;
      if (base === (collection !== undefined)) throw usageError('specify either --collection or --base');
      const groups = options['approver-group'];
      if (approver.length + groups.length === 0)
        throw usageError('name at least one --approver or --approver-group');
      return {
        collection: collection ?? null,
        approvers: [...approver],
        approver_groups: groups.length === 0 ? undefined : [...groups],
        approvals: approvals === undefined ? undefined : BigInt(parseIntegerOption('approvals', approvals)),
        via,
        trusted: [...trust],
        on_call: [...options['on-call']],
        tokens: [...token],
      };
    },
    print: showSavedProtection,
  }),
  defineCommand({
    path: 'protection trust',
    summary: 'trust one more user, and keep the protection’s other settings',
    args: {
      ...args,
      user: {
        help: 'USER:KIND, where KIND is tasks, inventories or deletions (of minions); without KIND, all three',
      },
    },
    options: TOKEN_OPTION,
    examples: [
      [
        "protection trust prod east-inventories:inventories --propose --reason 'Accept its inventories'",
        'propose that a master’s inventories need no approval',
      ],
    ],
    calls: ['PUT /protections/:id'],
    async run(session, { args: { name: id, user }, options: { token } }) {
      const api = session.api();
      const before = await api.call('GET /protections/:id', { params: { id } });
      const { collection, approvers, approver_groups, approvals, via, trusted, on_call, tokens } = before;
      const added = { trusted: [...trusted, user], tokens: [...tokens, ...token] };
      const saved = await api.call('PUT /protections/:id', {
        params: { id },
        body: { collection, approvers, approver_groups, approvals, via, on_call, ...added },
        headers: buildConditionalHeaders(before.etag),
      });
      await showSavedProtection(session, saved);
    },
  }),
  defineApiCommand('protection delete', {
    summary: 'delete a protection, subject to its own approvals',
    args,
    examples: [
      [
        "protection delete prod --yes --propose --reason 'The site is closed'",
        'propose the deletion to its approvers',
      ],
    ],
    confirmation: ({ name }) => `delete protection ${name}`,
    calls: 'DELETE /protections/:id',
  }),
  defineApiCommand('protection get', {
    summary: 'show which minions a protection covers and who may approve',
    args,
    examples: [['protection get prod', 'one protection']],
    calls: 'GET /protections/:id',
    fields: getProtectionFields,
    describe: (protection) => describeRecord(Object.fromEntries(getProtectionFields(protection))),
  }),
  defineApiCommand('protection list', {
    summary: 'list protections',
    examples: [['protection list', 'all of them']],
    calls: 'GET /protections',
    columns: {
      NAME: 'id',
      COVERS: describeCoverage,
      APPROVALS: { right: 'approvals' },
      APPROVERS: ({ approvers, approver_groups = [] }) =>
        formatValue([...approvers, ...approver_groups.map((group) => `group:${group}`)]),
      TRUSTS: 'trusted',
    },
  }),
];

async function showSavedProtection(
  session: Session,
  protection: OperationResponse<'PUT /protections/:id'>,
): Promise<void> {
  await showResult(session, protection, getProtectionFields);
  for (const note of protection.notes) session.out.note(note);
  printWarnings(session, protection);
}

function describeCoverage({ collection }: Protection): string {
  return collection === null ? 'all minions' : `collection ${collection}`;
}

function getProtectionFields(protection: Protection): OutputField[] {
  const groups = protection.approver_groups === undefined ? [] : (['approver_groups'] as const);
  const names = ['approvers', ...groups, 'approvals', 'via', 'trusted', 'on_call', 'tokens'] as const;
  return [
    ['name', protection.id],
    ['covers', describeCoverage(protection)],
    ...names.map((name): OutputField => [name, formatValue(protection[name])]),
  ];
}
