import type { ValueObject } from '@colonnade/value';
import { apiCommand } from '../api-command.ts';
import { allFields, asList, asObject, textOf } from '../terminal/answers.ts';

/** Policies compiled anew. */
export const GENERATIONS = [
  apiCommand('generation get', {
    summary: 'show one generation: whom it updated, and who keeps the old policies',
    details: 'Who keeps the old ones is not told to refresh; the bridge serves the live pillar all the same.',
    args: { id: { help: 'when it began, as "generation list" shows it' } },
    examples: [['generation get 2026-01-31T12:00:00.000Z', 'one generation']],
    calls: 'GET /generations/:id',
    fields: generationFields,
  }),
  apiCommand('generation list', {
    summary: 'list the generations of policies, the newest first',
    examples: [['generation list --limit 10', 'the last ten']],
    calls: 'GET /generations',
    columns: {
      ...{ ID: 'id', ENDED: 'ended_at', STATUS: 'status', UPDATED: { right: 'updated_count' } },
      ...{ FAILED: { right: 'failed_count' }, REASON: 'reason' },
    },
  }),
  apiCommand('generation run', {
    summary: 'compile the policies of all minions again',
    details:
      'It begins when changes have been waited for; this command does not wait for its end: see "generation list".',
    options: { all: { help: 'compile and write all policies, whether they changed or not' } },
    examples: [
      ['generation run', 'what may have changed'],
      ['generation run --all', 'everything, without looking whether it has'],
    ],
    calls: 'POST /generations',
    body: ({ options: { all } }) => ({ all }),
    shows: async ({ out, json }) => (json ? await out.json({ asked: true }) : out.note('asked for')),
  }),
];

/** What is shown of a generation, row by row. */
export function generationFields({ updated, failed, names_left_out, ...rest }: ValueObject) {
  const nameOf = (one: ValueObject) => `${textOf(one.master)}/${textOf(one.minion_id)}`;
  const more = Number(names_left_out);
  return [
    ...allFields(rest),
    ['updated', textOf(asList(updated).map((one) => nameOf(asObject(one))))] as const,
    ...asList(failed).map((one) => {
      const { reason, refresh } = asObject(one);
      return [nameOf(asObject(one)), `${textOf(reason)}; refresh ${textOf(refresh)}`] as const;
    }),
    ...(more > 0 ? [['not shown', `${more} more, which the counts have`] as const] : []),
  ];
}
