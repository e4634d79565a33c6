import { ColonnadeError } from '@colonnade/contracts';
import type { ValueObject } from '@colonnade/value';
import { apiCommand } from '../api-command.ts';
import { allFields, asList, asObject, show, textOf } from '../terminal/answers.ts';
import { waitForGeneration } from './generation-wait.ts';

const WAIT_S = 3600;

/** Policies compiled anew. */
export const GENERATIONS = [
  apiCommand('generation get', {
    group: 'runs that compile the policies of minions',
    summary: 'show one generation, with the minions that it updated and those that failed',
    details:
      'A failed minion keeps its old policies, and is not told to refresh. It still gets the live pillar, unless its master serves generations.',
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
      ID: 'id',
      ENDED: 'ended_at',
      STATUS: 'status',
      UPDATED: { right: 'updated_count' },
      FAILED: { right: 'failed_count' },
      REASON: 'reason',
    },
  }),
  apiCommand('generation run', {
    summary: 'compile the policies of all minions again',
    details:
      'With --wait, the command shows the progress for up to an hour, and fails if the generation fails.',
    options: {
      all: { help: 'compile and write all policies, whether they changed or not' },
      wait: { help: 'wait for its end, and show it' },
    },
    examples: [
      ['generation run', 'what may have changed'],
      ['generation run --wait', 'and wait for the result'],
      ['generation run --all', 'all policies, also unchanged ones'],
    ],
    calls: 'POST /generations',
    body: ({ options: { all } }) => ({ all }),
    async shows(session, _answer, { options: { wait } }) {
      if (!wait)
        return session.json ? await session.out.json({ asked: true }) : session.out.note('asked for');
      const id = await waitForGeneration(session, WAIT_S);
      const { value } = await session.api().call('GET', `/generations/${id}`);
      await show(session, value, generationFields);
      if (asObject(value).status === 'failed')
        throw new ColonnadeError('conflict', `generation ${id} has failed`);
    },
  }),
  apiCommand('generation status', {
    summary: 'show the running generation with its progress',
    examples: [['generation status', 'what runs now, and whether another is due']],
    calls: 'GET /generations/current',
    fields: ({ running = null, ...rest }) => {
      const { id = null, ...progress } = running === null ? {} : asObject(running);
      return [{ running: id }, progress, rest].flatMap(allFields);
    },
  }),
];

/** What is shown of a generation, row by row. */
export function generationFields({ updated, failed, names_left_out, timing = [], ...rest }: ValueObject) {
  const nameOf = (one: ValueObject) => `${textOf(one.master)}/${textOf(one.minion_id)}`;
  const more = Number(names_left_out);
  return [
    ...allFields(rest),
    ['updated', textOf(asList(updated).map((one) => nameOf(asObject(one))))] as const,
    ...asList(failed).map((one) => {
      const { reason, refresh } = asObject(one);
      return [nameOf(asObject(one)), `${textOf(reason)}; refresh ${textOf(refresh)}`] as const;
    }),
    ...asList(timing)
      .map(asObject)
      .map(({ step, ms }) => [textOf(step), `${textOf(ms)} ms`] as const),
    ...(more > 0 ? [['not shown', `${more} more, included in the counts`] as const] : []),
  ];
}
