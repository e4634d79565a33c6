import { callApi } from '../../api/client.ts';
import { useLoad } from '../../api/load.ts';
import { FilterInput } from '../../components/controls.tsx';
import { route } from '../../lib/router.ts';
import { FilterSelect } from '../minions/state.tsx';

const RESULTS = { error: { label: 'Failed' }, warning: { label: 'Warned' }, ok: { label: 'Succeeded' } };

export function HookFilters() {
  const folders = useLoad((signal) => callApi('GET /hooks', { signal }), []).data?.items ?? [];
  const events = folders
    .filter(({ event, hooks }) => hooks.length > 0 || event === route.value.query.event)
    .map(({ event }) => [event, { label: event }]);
  return (
    <div class="filters runs">
      <FilterInput label="Find by hook, pillar, minion or event ID" />
      <FilterSelect name="event" label="Event" allLabel="All events" choices={Object.fromEntries(events)} />
      <FilterSelect name="status" label="Result" allLabel="All results" choices={RESULTS} />
    </div>
  );
}
