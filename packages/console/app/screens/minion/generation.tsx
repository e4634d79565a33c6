import type { ExplainResponse } from '@colonnade/contracts';
import { LOOKUP_DIGEST_KEY } from '@colonnade/contracts/lookup-names';
import { useMemo, useState } from 'preact/hooks';
import { callApi } from '../../api/client.ts';
import { useLoad } from '../../api/load.ts';
import { GenerationsLink } from '../../components/controls.tsx';
import { formatCount, formatDateTime } from '../../lib/format.ts';

type Generation = ExplainResponse['generation'];

const POLL_INTERVAL_MS = 3000;

/** Lookups never wait for a generation, so their digest doesn't count. */
function listWaitingPillars(generation: Generation): string[] {
  const names = generation && 'waiting' in generation ? generation.waiting : [];
  return names.filter((name) => name !== LOOKUP_DIGEST_KEY);
}

/**
 * Returns the minion's generation and the pillars waiting for the next one. Generations are not in the change stream,
 * so this polls while any pillars are waiting.
 */
export function useGeneration(current: ExplainResponse | undefined) {
  const [polled, setPolled] = useState<{ source: ExplainResponse; generation: Generation }>();
  const generation = (polled?.source === current ? polled : current)?.generation;
  const waiting = useMemo(() => new Set(listWaitingPillars(generation)), [generation]);
  const isPending =
    waiting.size > 0 || (generation !== undefined && ('error' in generation || generation.withheld === true));
  useLoad(
    async (signal) => {
      if (current === undefined || !isPending) return;
      const query = { master: current.master, minion_id: current.minion_id, values: 'omit' } as const;
      setPolled({
        source: current,
        generation: (await callApi('GET /explain', { query, signal })).generation,
      });
    },
    [isPending],
    isPending ? POLL_INTERVAL_MS : undefined,
  );
  return { generation, waiting };
}

/** Explains why a master that serves generations may give the minion older values than the screen shows. */
export function GenerationLagNotice({ generation }: { generation: NonNullable<Generation> }) {
  if ('error' in generation)
    return (
      <p class="generation failed" role="status">
        <b>The minion may not get these values.</b> Its generation is unknown: {generation.error}.
      </p>
    );
  const { id, withheld, reason } = generation;
  const waiting = listWaitingPillars(generation);
  const isWaiting = waiting.length > 0 || withheld;
  return (
    <p class={`generation ${reason ? 'failed' : ''}`} role="status">
      <b>
        {waiting.length > 0 && `${formatCount(waiting.length, 'pillar')} not accepted yet.`}
        {withheld && ' Changes to pillars that are not shown here are waiting.'}
        {!isWaiting && 'No pillars are waiting.'}
      </b>{' '}
      The minion {isWaiting && id !== null && 'still '}gets{' '}
      {id === null ? 'no pillar before its first ' : 'the '}
      <GenerationsLink>generation</GenerationsLink>
      {id !== null && ` of ${formatDateTime(id)}`}. {reason && `Cause: ${reason}`}
    </p>
  );
}
