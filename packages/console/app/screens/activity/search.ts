import { useEffect, useRef, useState } from 'preact/hooks';
import { usePages } from '../../api/load.ts';
import { type ActivityPage, type EntryFilter, searchActivityEntries } from './entries.ts';

type SearchProgress = { searchedBackTo: string | undefined };

/**
 * Loads the activity, and keeps looking until it has entries. `progress` is set from the first empty page on, and
 * `stop` ends the search after the current one.
 */
export function useActivitySearch(filter: EntryFilter) {
  const [progress, setProgress] = useState<SearchProgress>();
  const [notes, setNotes] = useState<Pick<ActivityPage, 'coverageNote' | 'filterNote'>>({});
  const currentSearch = useRef({ isStopped: false });
  const stop = () => {
    currentSearch.current.isStopped = true;
  };
  useEffect(() => stop, []);
  const loaded = usePages(
    async (cursor, signal) => {
      stop();
      const search = { isStopped: false };
      currentSearch.current = search;
      setProgress(undefined);
      try {
        const page = await searchActivityEntries(filter, cursor, signal, (searchedBackTo) => {
          if (!search.isStopped)
            setProgress((previous) => ({ searchedBackTo: searchedBackTo ?? previous?.searchedBackTo }));
          return !search.isStopped;
        });
        if (currentSearch.current === search) setNotes(page);
        return page;
      } finally {
        if (currentSearch.current === search) setProgress(undefined);
      }
    },
    Object.values(filter),
    { follows: false },
  );
  return { loaded, progress, stop, coverageNote: notes.coverageNote, filterNote: notes.filterNote };
}
