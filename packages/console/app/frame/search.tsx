import { formatName } from '@colonnade/value/json';
import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import { useLoad } from '../api/load.ts';
import { Button } from '../components/controls.tsx';
import { Icon } from '../components/icon.tsx';
import { navigate } from '../lib/router.ts';
import type { GroupLimits, MoreRow, SearchResult } from './global-search.ts';

const NO_LIMITS: GroupLimits = {};

/** The search button and the Ctrl-K dialog. */
export function Search() {
  const [isOpen, setOpen] = useState(false);
  useLayoutEffect(() => {
    const listener = (event: KeyboardEvent) => {
      if (event.key !== 'k' || !(event.ctrlKey || event.metaKey)) return;
      event.preventDefault();
      setOpen(true);
    };
    addEventListener('keydown', listener);
    return () => removeEventListener('keydown', listener);
  }, []);
  return (
    <>
      <Button class="find" onClick={() => setOpen(true)}>
        <Icon name="search" />
        <span>Search everything</span>
        <kbd>Ctrl K</kbd>
      </Button>
      {isOpen && <Palette onClose={() => setOpen(false)} />}
    </>
  );
}

function Palette({ onClose }: { onClose: () => void }) {
  const dialog = useRef<HTMLDialogElement>(null);
  const [{ text, index, isChosen }, setSearch] = useState({ text: '', index: 0, isChosen: false });
  const [limits, setLimits] = useState<GroupLimits>(NO_LIMITS);
  // The search is loaded on demand, to keep the first bundle small.
  const search = useMemo(() => import('./global-search.ts').then(({ createSearch }) => createSearch()), []);
  const useResult = (method: 'findRecords' | 'findEvents') =>
    useLoad(async (signal) => await (await search)[method](text.trim(), limits, signal), [text, limits], {
      follows: false,
    });
  const records = useResult('findRecords');
  const events = useResult('findEvents');
  const { isStale } = records;
  const recentEvents = isStale || events.isStale ? undefined : events.data;
  const hits = [...(records.data?.rows ?? []), ...(recentEvents?.rows ?? [])];
  const hit = hits[index];
  const showMore = ({ group, limit }: MoreRow, moreIndex: number) => {
    setLimits({ ...limits, [group]: limit });
    setSearch({ text, index: moreIndex, isChosen: false });
  };
  useLayoutEffect(() => dialog.current?.showModal(), []);
  useLayoutEffect(
    () => void document.getElementById(`hit-${index}`)?.scrollIntoView({ block: 'nearest' }),
    [index],
  );
  // The user may press Enter before the results arrive.
  useLayoutEffect(() => {
    if (!isChosen || isStale || hit === undefined) return;
    if ('group' in hit) return showMore(hit, index);
    navigate(hit.link);
    onClose();
  });
  const onKeyDown = (event: KeyboardEvent) => {
    const step = { ArrowDown: 1, ArrowUp: -1, Enter: 0 }[event.key];
    if (step === undefined || event.isComposing) return;
    event.preventDefault();
    setSearch({ text, index: Math.max(0, Math.min(hits.length - 1, index + step)), isChosen: step === 0 });
  };
  const error = records.error ?? events.error;
  const notes = [
    hits.length === 0 && (isStale || events.isStale ? 'Searching…' : 'Nothing found.'),
    error && `The search failed: ${error.message}.`,
    !isStale && records.data?.note,
    recentEvents?.note,
    !text.startsWith('=') && 'Start with = to search plain values.',
  ];
  return (
    <dialog ref={dialog} class="palette" aria-label="Search everything" closedby="any" onClose={onClose}>
      <div class="ask">
        <Icon name="search" />
        <input
          type="text"
          role="combobox"
          aria-label="Search"
          aria-expanded={hits.length > 0}
          aria-controls="results"
          aria-activedescendant={hit && `hit-${index}`}
          placeholder="A name or an ID"
          autocomplete="off"
          spellcheck={false}
          value={text}
          onKeyDown={onKeyDown}
          onInput={({ currentTarget }) => {
            setLimits(NO_LIMITS);
            setSearch({ text: currentTarget.value, index: 0, isChosen: false });
          }}
        />
        <Button class="bare" label="Close" onClick={onClose}>
          <Icon name="close" />
        </Button>
      </div>
      <Hits hits={hits} selected={index} onOpen={onClose} onMore={showMore} />
      <p role="status">{notes.filter(Boolean).join(' ')}</p>
    </dialog>
  );
}

type HitsProps = {
  hits: SearchResult['rows'];
  selected: number;
  onOpen: () => void;
  onMore: (row: MoreRow, index: number) => void;
};

function Hits({ hits, selected, onOpen, onMore }: HitsProps) {
  return (
    <div id="results" role="listbox" aria-label="Results">
      {hits.map((hit, index) => {
        const option = { id: `hit-${index}`, role: 'option', 'aria-selected': index === selected } as const;
        return 'group' in hit ? (
          <button
            key={hit.group}
            type="button"
            {...option}
            onMouseDown={(event) => event.preventDefault()}
            onClick={() => onMore(hit, index)}
          >
            Show more {hit.group}
          </button>
        ) : (
          <a key={hit.link} {...option} href={hit.link} onClick={onOpen}>
            <Icon name={hit.icon} />
            <b>{formatName(hit.name)}</b>
            <span>{hit.note}</span>
            <small>{hit.kind}</small>
          </a>
        );
      })}
    </div>
  );
}
