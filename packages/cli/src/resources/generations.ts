import type { Answer } from '@colonnade/api-client';
import { ColonnadeError } from '@colonnade/contracts';
import { apiCommand } from '../api-command.ts';
import { allFields, type Field, show, textOf } from '../terminal/answers.ts';
import { waitForGeneration } from './generation-wait.ts';

const WAIT_S = 3600;

export const GENERATIONS = [
  apiCommand('generation get', {
    group: 'follow the runs that compile changed pillars for hooks',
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
      const generation = await session.api().call('GET /generations/:id', { params: { id } });
      await show(session, generation, generationFields);
      if (generation.status !== 'failed') return;
      const reason = generation.reason ?? generation.failed[0]?.reason;
      throw new ColonnadeError('conflict', `generation ${id} has failed${reason ? `: ${reason}` : ''}`);
    },
  }),
  apiCommand('generation status', {
    summary: 'show the running generation with its progress',
    examples: [['generation status', 'what runs now, and whether another is due']],
    calls: 'GET /generations/current',
    fields: ({ running, ...rest }) => {
      const { id = null, ...progress } = running ?? {};
      return [{ running: id }, progress, rest].flatMap(allFields);
    },
  }),
];

export function generationFields(generation: Answer<'GET /generations/:id'>): Field[] {
  const { updated, failed, names_left_out: more, timing = [], ...rest } = generation;
  const nameOf = (one: (typeof updated)[number]) => `${one.master}/${one.minion_id}`;
  return [
    ...allFields(rest),
    ['updated', textOf(updated.map(nameOf))],
    ...failed.map((one): Field => [nameOf(one), `${textOf(one.reason)}; refresh ${one.refresh}`]),
    ...timing.map(({ step, ms }): Field => [step, `${ms} ms`]),
    ...(more > 0 ? [['not shown', `${more} more, included in the counts`] as const] : []),
  ];
}
