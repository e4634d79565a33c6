import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { canReadEstate } from '../../api/client.ts';
import { refreshScreen, useLoad } from '../../api/load.ts';
import { hasGlobalPermission } from '../../api/permissions.ts';
import { Button, ShowUpdatesButton, ViewFilterChip } from '../../components/controls.tsx';
import { Await } from '../../components/states.tsx';
import { Tabs } from '../../components/tabs.tsx';
import { useDebounced } from '../../lib/debounced.ts';
import {
  formatDate,
  formatDateTime,
  fromDateTimeLocalInput,
  toDateTimeLocalInput,
} from '../../lib/format.ts';
import { route, setQuery } from '../../lib/router.ts';
import { type EntryFilter, readActivityEntries } from './entries.ts';
import type { ActivityEntry } from './entry.ts';
import { EntryLine } from './entry-line.tsx';
import { HookFilters } from './hook-filters.tsx';
import { useActivitySearch } from './search.ts';

/** Reveals and denied requests are not in the change stream, so they are found by polling. */
const POLL_MS = 30_000;
/** Only this many changes to pillars show their values automatically, because each needs a request. */
const MAX_ENTRIES_WITH_VALUES = 15;

const AUDIT_VIEWS = {
  change: 'Changes',
  reveal: 'Reveals',
  refused: 'Refused',
  failed: 'Failed',
  all: 'Every request',
};

/** The Activity screen. New entries appear only when the user asks for them. */
export function ActivityScreen() {
  const { show, user, token_id, name, cluster, since, until, event, status, q, generation } =
    route.value.query;
  const search = useDebounced(q?.trim()) || undefined;
  const filter = { show, user, token_id, name, cluster, since, until, event, status, search, generation };
  const { loaded, progress, stop, coverageNote, filterNote } = useActivitySearch(filter);
  const newCount = useNewEntryCount(filter, loaded.isStale ? undefined : loaded.data);
  const hasFilters = show !== 'generations';
  const isFiltered = Boolean(
    show === 'hooks' ? event || status || search : user || token_id || name || cluster || since || until,
  );
  // Only a phone folds the filters away.
  const [isExpanded, setExpanded] = useState(isFiltered);
  useEffect(() => void document.querySelector('.feed')?.scrollTo(0, 0), [isExpanded]);
  const showNewEntries = () => {
    refreshScreen();
    document.querySelector('.feed')?.scrollTo(0, 0);
  };
  return (
    <div class={isExpanded ? 'page activity' : 'page activity folded'}>
      <div class="title">
        <h1>Activity</h1>
        {hasFilters && (
          <button
            type="button"
            class="unfold"
            aria-expanded={isExpanded}
            onClick={() => setExpanded(!isExpanded)}
          >
            {isFiltered ? 'Filters on' : 'Filters'}
          </button>
        )}
        <Tabs label="Kinds of activity" current={show}>
          <ViewFilterChip label={hasGlobalPermission('audit:read') ? 'Notable' : 'Changes'} />
          {hasGlobalPermission('audit:read') &&
            Object.entries(AUDIT_VIEWS).map(([id, label]) => (
              <ViewFilterChip key={id} id={id} label={label} />
            ))}
          <ViewFilterChip id="deleted" label="Deleted pillars" />
          {canReadEstate() && <ViewFilterChip id="hooks" label="Hooks" />}
          {canReadEstate() && <ViewFilterChip id="generations" label="Generations" />}
        </Tabs>
      </div>
      <div class="stream">
        <div class="feed">
          {show === 'hooks' ? <HookFilters /> : hasFilters && <Filters {...filter} />}
          {show === 'generations' && generation && (
            <Button class="link" onClick={() => setQuery({ generation: undefined })}>
              Show all generations
            </Button>
          )}
          {/* While a new search takes its time, the previous one's entries would look like its results. */}
          {!(progress && loaded.isStale) && (
            <Await loaded={loaded} subject="the activity">
              {(entries) => (
                <EntriesByDay
                  entries={entries}
                  loadMore={loaded.loadMore}
                  isFiltered={isFiltered}
                  isSearching={progress !== undefined}
                />
              )}
            </Await>
          )}
          {filterNote && isFiltered && !progress && !loaded.isStale && (
            <p class="none">Note: {filterNote}.</p>
          )}
          {coverageNote && !progress && !loaded.isStale && (
            <p class="none" role="note">
              Note: {coverageNote}.
            </p>
          )}
          {progress && (
            <>
              <p class="none" role="status">
                Searching the {show === 'hooks' ? 'history' : 'audit log'}
                {progress.searchedBackTo && `, now back to ${formatDateTime(progress.searchedBackTo)}`}…
              </p>
              <Button class="older" onClick={stop}>
                Stop searching
              </Button>
            </>
          )}
        </div>
        <ShowUpdatesButton text={newCount > 0 && `Show ${newCount} new`} onShow={showNewEntries} />
      </div>
    </div>
  );
}

/** Counts the entries that have arrived since the list was loaded. */
function useNewEntryCount(filter: EntryFilter, shownEntries: ActivityEntry[] | undefined): number {
  const isWatched = shownEntries !== undefined && filter.until === undefined;
  const { data, isStale } = useLoad(
    (signal) =>
      isWatched
        ? readActivityEntries(
            { ...filter, since: shownEntries[0]?.at ?? filter.since },
            undefined,
            signal,
            true,
          )
        : undefined,
    [shownEntries],
    POLL_MS,
  );
  const shownIds = new Set(shownEntries?.map(({ id }) => id));
  return isStale ? 0 : (data?.items.filter(({ id }) => !shownIds.has(id)).length ?? 0);
}

/** Reduces a pasted API token to its ID, so that the token doesn't end up in a URL. */
function withoutTokenSecret(text: string): string {
  return text.replace(/^col_([A-Za-z0-9]+)_[\w-]{43}$/u, '$1');
}

type TimeFilterProps = { label: string; value: string | undefined; onChange: (time?: string) => void };

/** Follows `value`, but keeps a time that is only partly typed, which the browser reports as empty. */
function TimeFilter({ label, value, onChange }: TimeFilterProps) {
  const input = useRef<HTMLInputElement>(null);
  useLayoutEffect(() => {
    const field = input.current as HTMLInputElement;
    if (fromDateTimeLocalInput(field.value) !== value) field.value = toDateTimeLocalInput(value);
  }, [value]);
  return (
    <label>
      {label}
      <input
        ref={input}
        type="datetime-local"
        class={value ? undefined : 'blank'}
        onChange={({ currentTarget }) => onChange(fromDateTimeLocalInput(currentTarget.value))}
      />
    </label>
  );
}

function Filters(filter: EntryFilter) {
  const renderTextFilter = (field: 'user' | 'token_id' | 'name' | 'cluster', label: string) => (
    <label>
      {label}
      <input
        key={filter[field]}
        type="search"
        placeholder={field === 'token_id' ? 'Exact ID' : 'Exact name'}
        defaultValue={filter[field]}
        onChange={({ currentTarget }) =>
          setQuery({ [field]: withoutTokenSecret(currentTarget.value.trim()) })
        }
      />
    </label>
  );
  const renderTimeFilter = (field: 'since' | 'until', label: string) => (
    <TimeFilter label={label} value={filter[field]} onChange={(time) => setQuery({ [field]: time })} />
  );
  const isAuditSearch = hasGlobalPermission('audit:read') && filter.show !== 'pillars';
  if (filter.show === 'deleted') {
    return (
      <div class="filters">
        {renderTextFilter('name', 'Pillar')}
        <p>Open a pillar to restore it. This list shows up to 500, so type a name to find any others.</p>
      </div>
    );
  }
  return (
    <div class="filters">
      {renderTextFilter('user', 'User')}
      {renderTextFilter('name', 'Pillar or object')}
      {isAuditSearch && renderTextFilter('token_id', 'Token ID')}
      {isAuditSearch && renderTextFilter('cluster', 'Kubernetes cluster')}
      {renderTimeFilter('since', 'From')}
      {renderTimeFilter('until', 'Until')}
      {!hasGlobalPermission('audit:read') && (
        <p>
          Your role does not cover the audit log, so this list shows only the last change to each pillar, for
          up to 500 pillars (5,000 with per-minion values). It covers one day unless you choose a different
          range.
        </p>
      )}
    </div>
  );
}

function EntriesByDay({
  entries,
  loadMore,
  isFiltered,
  isSearching,
}: {
  entries: ActivityEntry[];
  loadMore?: () => void;
  isFiltered: boolean;
  isSearching: boolean;
}) {
  const entriesWithValues = new Set(entries.filter(({ pid }) => pid).slice(0, MAX_ENTRIES_WITH_VALUES));
  return (
    <>
      {[...Map.groupBy(entries, ({ at }) => formatDate(at))].map(([day, dayEntries]) => (
        <section key={day}>
          <h2>{day}</h2>
          <ol>
            {dayEntries.map((entry) => (
              <EntryLine key={entry.id} entry={entry} hasValues={entriesWithValues.has(entry)} />
            ))}
          </ol>
        </section>
      ))}
      {entries.length === 0 && !isSearching && (
        <p class="none">
          Nothing{' '}
          {loadMore ? 'found so far' : isFiltered ? 'matches. Try fewer filters' : 'has happened here yet'}.
        </p>
      )}
      {loadMore && !isSearching && (
        <Button class="older" onClick={loadMore}>
          Look further back
        </Button>
      )}
    </>
  );
}
