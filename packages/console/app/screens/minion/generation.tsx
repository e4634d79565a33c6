import type { Explained } from '@colonnade/contracts';
import { useMemo, useState } from 'preact/hooks';
import { call } from '../../api/client.ts';
import { useLoad } from '../../api/load.ts';
import { linkTo } from '../../lib/address.ts';
import { formatCount, formatExact } from '../../lib/format.ts';

type Generation = Explained['generation'];

const ASK_AGAIN_MS = 3000;

/** The minion's generation, and the keys that wait for the next. No stream tells of generations, so it asks while keys wait. */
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

/** A master that serves generations may give a minion older values than the screen shows. This line says why. */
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
          : 'No pillar waits.'}
      </b>{' '}
      The minion {waiting.length > 0 && id !== null && 'still '}gets{' '}
      {id === null ? 'no pillar before its first ' : 'the '}
      <a href={linkTo(['activity'], { show: 'generations' })}>generation</a>
      {id !== null && ` of ${formatExact(id)}`}. {reason && `The cause: ${reason}`}
    </p>
  );
}
