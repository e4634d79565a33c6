import type { OperationResponse } from '@colonnade/api-client';
import { ColonnadeError } from '@colonnade/contracts';
import { defineApiCommand } from '../api-command.ts';
import { describeGeneration, describeGenerationProgress } from '../descriptions/generations.ts';
import { formatValue, getAllFields, type OutputField, showResult } from '../terminal/results.ts';
import { waitForGeneration } from './generation-wait.ts';

const WAIT_TIMEOUT_S = 3600;

export const GENERATION_COMMANDS = [
  defineApiCommand('generation get', {
    group: 'follow the runs that compile changed pillars for hooks',
    summary: 'show one generation, with the minions that it updated and those that failed',
    details:
      'A minion that failed keeps its old policies and is not told to refresh, unless one of its lookup secrets has changed. While a node-ready hook is installed, it gets its last accepted pillar, unless its master has --serve live.',
    args: { id: { help: 'its start time, as shown by "generation list"' } },
    examples: [['generation get 2026-01-31T12:00:00.000Z', 'one generation']],
    calls: 'GET /generations/:id',
    fields: getGenerationOutputFields,
    describe: describeGeneration,
  }),
  defineApiCommand('generation list', {
    summary: 'list policy generations, newest first',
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
  defineApiCommand('generation run', {
    summary: 'recompile the policies of all minions',
    details: 'With --wait, shows progress for up to an hour and fails if the generation fails.',
    options: {
      all: { help: 'compile and write all policies, whether they changed or not' },
      wait: { help: 'wait for it to finish and show the result' },
    },
    examples: [
      ['generation run', 'recompile whatever may have changed'],
      ['generation run --wait', 'wait for the result'],
      ['generation run --all', 'include unchanged policies'],
    ],
    calls: 'POST /generations',
    body: ({ options: { all } }) => ({ all }),
    async print(session, _response, { options: { wait } }) {
      if (!wait && session.isHumanReadable) {
        await session.out.line('Requested a generation');
        return session.out.note('Next: colonnade generation status');
      }
      if (!wait)
        return session.json
          ? await session.out.json({ asked: true })
          : session.out.note('generation requested');
      const id = await waitForGeneration(session, WAIT_TIMEOUT_S);
      const generation = await session.api().call('GET /generations/:id', { params: { id } });
      await showResult(session, generation, getGenerationOutputFields, describeGeneration);
      if (generation.status !== 'failed') {
        for (const { master, minion_id, reason } of generation.failed)
          session.out.note(`warning: ${master}/${minion_id} got no new policies: ${reason}`);
        return;
      }
      const reason = generation.reason ?? generation.failed[0]?.reason;
      throw new ColonnadeError('conflict', `generation ${id} has failed${reason ? `: ${reason}` : ''}`);
    },
  }),
  defineApiCommand('generation status', {
    summary: 'show the running generation and its progress',
    examples: [['generation status', 'what is running now, and whether another run is due']],
    calls: 'GET /generations/current',
    describe: describeGenerationProgress,
    fields: ({ running, ...rest }) => {
      const { id = null, ...progress } = running ?? {};
      return [{ running: id }, progress, rest].flatMap(getAllFields);
    },
  }),
];

export function getGenerationOutputFields(
  generation: OperationResponse<'GET /generations/:id'>,
): OutputField[] {
  const { updated, failed, names_left_out: omittedCount, timing = [], ...rest } = generation;
  const formatMinion = (minion: (typeof updated)[number]) => `${minion.master}/${minion.minion_id}`;
  return [
    ...getAllFields(rest),
    ['updated', formatValue(updated.map(formatMinion))],
    ...failed.map(
      (failure): OutputField => [
        formatMinion(failure),
        `${formatValue(failure.reason)}; refresh ${failure.refresh} unless a lookup secret changed`,
      ],
    ),
    ...timing.map(({ step, ms }): OutputField => [step, `${ms} ms`]),
    ...(omittedCount > 0 ? [['not shown', `${omittedCount} more, included in the counts`] as const] : []),
  ];
}
