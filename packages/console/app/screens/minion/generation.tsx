import type { ExplainResponse } from '@colonnade/contracts';
import { useMemo, useState } from 'preact/hooks';
import { callApi } from '../../api/client.ts';
import { useLoad } from '../../api/load.ts';
import { GenerationsLink } from '../../components/controls.tsx';
import { formatCount, formatDateTime } from '../../lib/format.ts';

type Generation = ExplainResponse['generation'];

const POLL_INTERVAL_MS = 3000;

/**
 * Returns the minion's generation and the pillars waiting for the next one. Generations are not in the change stream,
 * so this polls while any pillars are waiting.
 */
export function useGeneration(current: ExplainResponse | undefined) {
  const [polled, setPolled] = useState<{ source: ExplainResponse; generation: Generation }>();
  const generation = (polled?.source === current ? polled : current)?.generation;
  const waiting = useMemo(
    () => new Set(generation && 'waiting' in generation ? generation.waiting : []),
    [generation],
  );
  const isPending = waiting.size > 0 || (generation !== undefined && 'error' in generation);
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
  const { id, waiting, reason } = generation;
  return (
    <p class={`generation ${reason ? 'failed' : ''}`} role="status">
      <b>
        {waiting.length > 0
          ? `${formatCount(waiting.length, 'pillar')} not accepted yet.`
          : 'No pillars are waiting.'}
      </b>{' '}
      The minion {waiting.length > 0 && id !== null && 'still '}gets{' '}
      {id === null ? 'no pillar before its first ' : 'the '}
      <GenerationsLink>generation</GenerationsLink>
      {id !== null && ` of ${formatDateTime(id)}`}. {reason && `Cause: ${reason}`}
    </p>
  );
}
