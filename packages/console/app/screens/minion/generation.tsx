import type { Explained } from '@colonnade/contracts';
import { useMemo, useState } from 'preact/hooks';
import { call } from '../../api/client.ts';
import { useLoad } from '../../api/load.ts';
import { linkTo } from '../../lib/address.ts';
import { formatCount, formatExact } from '../../lib/format.ts';

type Generation = Explained['generation'];

const ASK_AGAIN_MS = 3000;

/**
 * Returns the minion's generation and the pillars waiting for the next one. Generations are not in the change stream,
 * so this polls while any pillars are waiting.
 */
export function useGeneration(now: Explained | undefined) {
  const [later, setLater] = useState<{ of: Explained; generation: Generation }>();
  const generation = (later?.of === now ? later : now)?.generation;
  const waiting = useMemo(
    () => new Set(generation && 'waiting' in generation ? generation.waiting : []),
    [generation],
  );
  const isOpen = waiting.size > 0 || (generation !== undefined && 'error' in generation);
  useLoad(
    async (signal) => {
      if (now === undefined || !isOpen) return;
      const query = { master: now.master, minion_id: now.minion_id, values: 'omit' } as const;
      setLater({ of: now, generation: (await call('GET /explain', { query, signal })).generation });
    },
    [isOpen],
    isOpen ? ASK_AGAIN_MS : undefined,
  );
  return { generation, waiting };
}

/** Explains why a master that serves generations may give the minion older values than the screen shows. */
export function GenerationLine({ generation }: { generation: NonNullable<Generation> }) {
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
      <a href={linkTo(['activity'], { show: 'generations' })}>generation</a>
      {id !== null && ` of ${formatExact(id)}`}. {reason && `Cause: ${reason}`}
    </p>
  );
}
