import type { MinionStateName } from '@colonnade/contracts';
import { call } from '../../api/client.ts';
import type { Minion } from '../../api/fleet.ts';
import { useLoad } from '../../api/load.ts';
import { address, linkTo, setQuery } from '../../lib/address.ts';
import { formatAgo, formatExact } from '../../lib/format.ts';

const EVERY_MS = 10_000;

const STATES: Record<MinionStateName, { label: string; says: string }> = {
  current: { label: 'Current', says: 'It has its current pillar.' },
  behind: { label: 'Behind', says: 'Its pillar has changed since it last got it.' },
  failed: { label: 'Failed', says: 'Its last request failed, so it got no pillar.' },
  rejected: { label: 'Rejected', says: 'Its latest policies were vetoed or did not compile.' },
  unknown: { label: 'Unknown', says: 'Whether it has its current pillar is unknown.' },
};

/** Filters the list by the state in the URL. */
export function StateChoice() {
  return (
    <select
      aria-label="State"
      value={address.value.query.state ?? ''}
      onChange={({ currentTarget }) => setQuery({ state: currentTarget.value })}
    >
      <option value="">All states</option>
      {Object.entries(STATES).map(([state, { label }]) => (
        <option key={state} value={state}>
          {label}
        </option>
      ))}
    </select>
  );
}

/** A minion's state in a list, with the cause of a failure or the time of its last request. */
export function StateCell({ state = 'unknown', error, last_request_at: at }: Minion) {
  const note = error?.message ?? (at === undefined ? 'no request yet' : `asked ${formatAgo(at)}`);
  return (
    <span class={`minion-state is-${state}`} title={note}>
      <em>{STATES[state]?.label ?? state}</em> <small>{note}</small>
    </span>
  );
}

/** Says whether a minion has its current pillar, and if not, why. */
export function StateLine({ master, id }: { master: string; id: string }) {
  const { data: minion } = useLoad(
    (signal) => call('GET /masters/:master/minions/:id', { params: { master, id }, signal }),
    [master, id],
    EVERY_MS,
  );
  if (minion?.state === undefined) return null;
  const { state, error, last_request_at: at, last_pillarenv: pillarenv } = minion;
  const { rejected_by_generation: rejecting, lacks_generation: lacking } = minion;
  const generation = rejecting ?? lacking;
  return (
    <section class={`generation ${error || rejecting ? 'failed' : ''}`} aria-label="State">
      <b>
        {at === undefined && state === 'unknown'
          ? 'It has not asked for its pillar yet.'
          : STATES[state]?.says}
      </b>{' '}
      {error && `Cause: ${error.message.replace(/\.$/u, '')}. `}
      {at && `Last request: ${formatExact(at)}${pillarenv ? `, for ${pillarenv}` : ''}. `}
      {generation && (
        <a href={linkTo(['activity'], { show: 'generations' })}>
          {rejecting ? 'Rejected' : 'Changed'} on {formatExact(generation)}
        </a>
      )}
    </section>
  );
}
