import type { MinionStateName } from '@colonnade/contracts';
import { callApi } from '../../api/client.ts';
import type { Minion } from '../../api/fleet.ts';
import { useLoad } from '../../api/load.ts';
import { GenerationsLink } from '../../components/controls.tsx';
import { formatAgo, formatDateTime } from '../../lib/format.ts';
import { route, setQuery } from '../../lib/router.ts';

const POLL_INTERVAL_MS = 10_000;

const STATES: Record<MinionStateName, { label: string; description: string }> = {
  current: { label: 'Current', description: 'It has its current pillar.' },
  behind: { label: 'Behind', description: 'Its pillar has changed since it last got it.' },
  failed: { label: 'Failed', description: 'Its last request failed, so it got no pillar.' },
  rejected: {
    label: 'Rejected',
    description: 'Its latest policies were vetoed, did not compile or timed out.',
  },
  unknown: { label: 'Unknown', description: 'Whether it has its current pillar is unknown.' },
};

/** Filters the list by state, and by what became of the host. */
export function StateFilters() {
  return (
    <>
      <FilterSelect name="state" label="State" allLabel="All states" choices={STATES} />
      <FilterSelect name="host" label="Host" allLabel="All hosts" choices={HOST_STATE_FILTERS} />
    </>
  );
}

type FilterSelectProps = {
  name: string;
  label: string;
  allLabel: string;
  choices: Record<string, { label: string }>;
};

export function FilterSelect({ name, label, allLabel, choices }: FilterSelectProps) {
  return (
    <select
      aria-label={label}
      value={route.value.query[name] ?? ''}
      onChange={({ currentTarget }) => setQuery({ [name]: currentTarget.value })}
    >
      <option value="">{allLabel}</option>
      {Object.entries(choices).map(([value, choice]) => (
        <option key={value} value={value}>
          {choice.label}
        </option>
      ))}
    </select>
  );
}

/** The values of `host` in the URL, with their queries. */
export const HOST_STATE_FILTERS: Record<string, { label: string; query: Record<string, string> }> = {
  present: { label: 'Not gone', query: { gone: 'false' } },
  gone: { label: 'Gone', query: { gone: 'true' } },
  rekeyed: { label: 'Re-keyed', query: { rekeyed: 'true' } },
  unseen: { label: 'Unseen for 30 days', query: { unseen_s: String(30 * 86_400) } },
};

/** A minion's state in a list, with the cause of a failure or the time of its last request. */
export function StateCell(minion: Minion) {
  const {
    state = 'unknown',
    error,
    last_request_at: lastRequestAt,
    key_gone_since: goneSince,
    key_changed_at: changedAt,
  } = minion;
  const note =
    error?.message ?? (lastRequestAt === undefined ? 'no request yet' : `asked ${formatAgo(lastRequestAt)}`);
  return (
    <span class={`minion-state is-${state}`} title={note}>
      <em>{STATES[state]?.label ?? state}</em>
      {goneSince ? ' (gone)' : minion.key_unlisted ? ' (no key)' : changedAt && ' (re-keyed)'}{' '}
      <small>{note}</small>
    </span>
  );
}

/** Says whether a minion has its current pillar, and if not, why. */
export function PillarDeliveryStatusLine({ master, id }: { master: string; id: string }) {
  const { data: minion } = useLoad(
    (signal) => callApi('GET /masters/:master/minions/:id', { params: { master, id }, signal }),
    [master, id],
    POLL_INTERVAL_MS,
  );
  if (minion?.state === undefined) return null;
  const { state, error, last_request_at: lastRequestAt, last_pillarenv: pillarenv } = minion;
  const { rejected_by_generation: rejectingGeneration, lacks_generation: missingGeneration } = minion;
  const generation = rejectingGeneration ?? missingGeneration;
  return (
    <section class={`generation ${error || rejectingGeneration ? 'failed' : ''}`} aria-label="State">
      <b>
        {lastRequestAt === undefined && state === 'unknown'
          ? 'It has not asked for its pillar yet.'
          : STATES[state]?.description}
      </b>{' '}
      {error && `Cause: ${error.message.replace(/\.$/u, '')}. `}
      {lastRequestAt &&
        `Last request: ${formatDateTime(lastRequestAt)}${pillarenv && pillarenv !== 'auto' ? `, with the pillarenv ${pillarenv}` : ''}. `}
      {generation && (
        <GenerationsLink id={generation}>
          {rejectingGeneration ? 'Rejected' : 'Changed'} on {formatDateTime(generation)}
        </GenerationsLink>
      )}
      <KeyNotes {...minion} />
    </section>
  );
}

function KeyNotes({
  key_gone_since: goneSince,
  key_changed_at: changedAt,
  key_unlisted: isUnlisted,
  master_silent_since: silentSince,
}: Minion) {
  return (
    <>
      {goneSince && (
        <div>
          <b>Its Salt key has been gone since {formatDateTime(goneSince)}.</b> If the host is retired, remove
          it with <code>colonnade minion delete</code>.
        </div>
      )}
      {isUnlisted && (
        <div>
          <b>Its master doesn’t list a Salt key for it.</b> That is normal for salt-ssh. If the host is
          retired, remove it with <code>colonnade minion delete</code>.
        </div>
      )}
      {changedAt && !goneSince && (
        <div>
          <b>Its Salt key changed on {formatDateTime(changedAt)}.</b> Its secrets stay the same until you
          rotate them.
        </div>
      )}
      {silentSince && (
        <div>Its master has been silent since {formatDateTime(silentSince)}, so this may be out of date.</div>
      )}
    </>
  );
}
