import type { Answer } from '@colonnade/api-client';
import { apiCommand } from '../api-command.ts';
import { usageError } from '../errors.ts';
import { type Field, show, textOf } from '../terminal/answers.ts';
import { countOf } from '../terminal/option-values.ts';

type Protection = Answer<'GET /protections/:id'>;

const args = { name: { help: 'protection' } } as const;

export const PROTECTIONS = [
  apiCommand('protection set', {
    group: 'require a second person for changes to some minions',
    summary: 'create a protection, or replace all its settings',
    details:
      'A change of a protection needs its own approvals. An API token that is created later counts as its maker, until --token lists it. So create the tokens of approvers first.',
    args: { name: { help: 'its name: a–z 0–9 . _ -' } },
    options: {
      collection: { value: 'ID', help: 'protect the members of this collection and of all below it' },
      base: { alias: 'root', help: 'protect all minions' },
      approver: { value: 'USER', repeat: true, help: 'who may approve; repeatable' },
      approvals: { value: 'N', help: 'how many of them must approve (default: 1)' },
      via: { value: 'REPOSITORY', help: 'the CI of this repository applies without approvals' },
      trust: {
        value: 'USER',
        repeat: true,
        help: 'who may write tasks, delete minions, and send inventories that change memberships; repeatable',
      },
      'on-call': { value: 'USER', repeat: true, help: 'who may use --emergency, beside admins; repeatable' },
      token: {
        value: 'ID',
        repeat: true,
        help: 'a later API token that counts under its own name; repeatable',
      },
    },
    examples: [
      [
        'protection set prod --collection prod --approver lead --approver deputy',
        'one of the two must approve',
      ],
    ],
    calls: 'PUT /protections/:id',
    mayBeMissing: true,
    body({ options }) {
      const { collection, base, approver, approvals, via, trust, token } = options;
      if (base === (collection !== undefined)) throw usageError('give either --collection or --base');
      if (approver.length === 0) throw usageError('name at least one --approver');
      return {
        collection: collection ?? null,
        approvers: [...approver],
        approvals: approvals === undefined ? undefined : BigInt(countOf('approvals', approvals)),
        via,
        trusted: [...trust],
        on_call: [...options['on-call']],
        tokens: [...token],
      };
    },
    async shows(session, protection) {
      await show(session, protection, protectionFields);
      for (const note of protection.notes) session.out.note(note);
    },
  }),
  apiCommand('protection delete', {
    summary: 'delete a protection; that needs its approvals',
    args,
    examples: [["protection delete prod --yes --propose --reason 'The site is closed'", 'ask its approvers']],
    asks: ({ name }) => `delete protection ${name}`,
    calls: 'DELETE /protections/:id',
  }),
  apiCommand('protection get', {
    summary: 'show whom a protection covers, and who may approve',
    args,
    examples: [['protection get prod', 'one protection']],
    calls: 'GET /protections/:id',
    fields: protectionFields,
  }),
  apiCommand('protection list', {
    summary: 'list protections',
    examples: [['protection list', 'all of them']],
    calls: 'GET /protections',
    columns: {
      NAME: 'id',
      COVERS: coversText,
      APPROVALS: { right: 'approvals' },
      APPROVERS: 'approvers',
      TRUSTS: 'trusted',
    },
  }),
];

function coversText({ collection }: Protection): string {
  return collection === null ? 'all minions' : `collection ${collection}`;
}

function protectionFields(protection: Protection): Field[] {
  const names = ['approvers', 'approvals', 'via', 'trusted', 'on_call', 'tokens'] as const;
  return [
    ['name', protection.id],
    ['covers', coversText(protection)],
    ...names.map((name): Field => [name, textOf(protection[name])]),
  ];
}
