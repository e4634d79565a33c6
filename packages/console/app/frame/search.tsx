import { formatName } from '@colonnade/value/json';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { useLoad } from '../api/load.ts';
import { Button } from '../components/controls.tsx';
import { Icon } from '../components/icon.tsx';
import { navigate } from '../lib/router.ts';
import { type SearchHit, searchEverything } from './global-search.ts';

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
  const {
    data: hits = [],
    error,
    isStale,
  } = useLoad((signal) => searchEverything(text.trim(), signal), [text]);
  const hit = hits[index];
  useLayoutEffect(() => dialog.current?.showModal(), []);
  useLayoutEffect(
    () => void document.getElementById(`hit-${index}`)?.scrollIntoView({ block: 'nearest' }),
    [index],
  );
  // The user may press Enter before the results arrive.
  useLayoutEffect(() => {
    if (!isChosen || isStale || hit === undefined) return;
    navigate(hit.link);
    onClose();
  });
  const onKeyDown = (event: KeyboardEvent) => {
    const step = { ArrowDown: 1, ArrowUp: -1, Enter: 0 }[event.key];
    if (step === undefined || event.isComposing) return;
    event.preventDefault();
    setSearch({ text, index: Math.max(0, Math.min(hits.length - 1, index + step)), isChosen: step === 0 });
  };
  const hint =
    hits.length === 0 && !isStale
      ? 'Nothing found. Pillars are matched by the start of their name.'
      : 'Start with = to search plain values.';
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
          placeholder="A minion, a collection or a pillar"
          autocomplete="off"
          spellcheck={false}
          value={text}
          onKeyDown={onKeyDown}
          onInput={({ currentTarget }) => setSearch({ text: currentTarget.value, index: 0, isChosen: false })}
        />
        <Button class="bare" label="Close" onClick={onClose}>
          <Icon name="close" />
        </Button>
      </div>
      <Hits hits={hits} selected={index} onOpen={onClose} />
      <p role="status">{error === undefined ? hint : `The search failed: ${error.message}.`}</p>
    </dialog>
  );
}

function Hits({ hits, selected, onOpen }: { hits: SearchHit[]; selected: number; onOpen: () => void }) {
  return (
    <div id="results" role="listbox" aria-label="Results">
      {hits.map(({ icon, kind, name, note, link }, index) => (
        <a
          key={link}
          id={`hit-${index}`}
          role="option"
          aria-selected={index === selected}
          href={link}
          onClick={onOpen}
        >
          <Icon name={icon} />
          <b>{formatName(name)}</b>
          <span>{note}</span>
          <small>{kind}</small>
        </a>
      ))}
    </div>
  );
}
