import { formatName } from '@colonnade/value/json';
import { callApi } from '../../api/client.ts';
import { useLoad } from '../../api/load.ts';
import { formatCount } from '../../lib/format.ts';
import { linkTo } from '../../lib/router.ts';

const MAX_MINIONS_SHOWN = 20;

type GenerationMinion = { master: string; minion_id: string; reason?: string };

/** The rows of a generation's details that name the minions that it updated or left behind. */
export function GenerationMinions({ id }: { id: string }) {
  const { data, error } = useLoad(
    (signal) => callApi('GET /generations/:id', { params: { id }, signal }),
    [id],
  );
  if (data === undefined) {
    return (
      <div aria-busy={error === undefined}>
        <dt>Minions</dt>
        <dd>{error ? `Could not load them: ${error.message}.` : 'Loading…'}</dd>
      </div>
    );
  }
  return (
    <>
      <Minions term="Left behind" minions={data.failed} count={data.failed_count} />
      <Minions term="Updated" minions={data.updated} count={data.updated_count} />
    </>
  );
}

function Minions({
  term,
  minions,
  count,
}: {
  term: string;
  minions: readonly GenerationMinion[];
  count: number;
}) {
  if (count === 0) return null;
  const shownMinions = minions.slice(0, MAX_MINIONS_SHOWN);
  return (
    <div>
      <dt>{term}</dt>
      <dd class="mono">
        {shownMinions.map(({ master, minion_id: id, reason }) => (
          <p key={`${master}/${id}`}>
            <a href={linkTo(['minions', master, id])}>{formatName(id)}</a> on {master}
            {reason && `: ${reason}`}
          </p>
        ))}
        {count > shownMinions.length && <p>and {formatCount(count - shownMinions.length, 'more minion')}</p>}
      </dd>
    </div>
  );
}
