import { useId, useLayoutEffect, useState } from 'preact/hooks';

const PICKER_ROWS = 6;

const KEY_STEPS: Record<string, number> = { ArrowDown: 1, ArrowUp: -1 };

type PickerProps<T> = {
  label: string;
  text: string;
  onTextChange: (text: string) => void;
  /** The options that match the text, or undefined while they are loading. */
  options: readonly T[] | undefined;
  describe: (option: T) => { name: string; note?: string };
  onPick: (option: T) => void;
  /** Shown when there are no options. */
  empty: string;
  isInitiallyOpen?: boolean;
};

/** A search field with the best matches below it. Typing or an arrow key opens the list, and Enter picks a match. */
export function SearchPicker<T>(props: PickerProps<T>) {
  const { label, text, onTextChange, options, describe, onPick, empty, isInitiallyOpen = false } = props;
  const id = useId();
  const [isOpen, setOpen] = useState(isInitiallyOpen);
  const [active, setActive] = useState(0);
  /** Whether Enter was pressed before the options loaded. */
  const [isWaiting, setWaiting] = useState(false);
  const visibleOptions = isOpen ? (options?.slice(0, PICKER_ROWS) ?? []) : [];
  const pick = (option: T | undefined) => {
    setWaiting(false);
    if (option === undefined) return;
    setOpen(false);
    setActive(0);
    onPick(option);
  };
  useLayoutEffect(() => {
    if (isWaiting && options !== undefined) pick(visibleOptions[active]);
  }, [isWaiting, options]);
  const onKeyDown = (event: KeyboardEvent) => {
    const step = KEY_STEPS[event.key];
    if (step === undefined && !(event.key === 'Enter' && isOpen)) return;
    event.preventDefault();
    if (step === undefined) setWaiting(true);
    else if (isOpen) setActive(Math.max(0, Math.min(visibleOptions.length - 1, active + step)));
    else setOpen(true);
  };
  const onInput = ({ currentTarget }: { currentTarget: HTMLInputElement }) => {
    setOpen(true);
    setActive(0);
    setWaiting(false);
    onTextChange(currentTarget.value);
  };
  return (
    <div class="labelled picker">
      <label for={id}>{label}</label>
      <input
        id={id}
        role="combobox"
        aria-expanded={visibleOptions.length > 0}
        aria-controls={`${id}-options`}
        aria-activedescendant={active < visibleOptions.length ? `${id}-${active}` : undefined}
        placeholder="Search by name"
        autocomplete="off"
        autocapitalize="off"
        spellcheck={false}
        value={text}
        onClick={() => setOpen(true)}
        onInput={onInput}
        onKeyDown={onKeyDown}
      />
      <div id={`${id}-options`} role="listbox" aria-label="Matches" hidden={visibleOptions.length === 0}>
        {visibleOptions.map((option, index) => {
          const { name, note } = describe(option);
          return (
            <button
              type="button"
              id={`${id}-${index}`}
              role="option"
              tabIndex={-1}
              aria-selected={index === active}
              // Keep the focus in the search field.
              onMouseDown={(event) => event.preventDefault()}
              onClick={() => pick(option)}
            >
              <b>{name}</b> <span>{note}</span>
            </button>
          );
        })}
      </div>
      <small role="status">{isOpen && options?.length === 0 && empty}</small>
    </div>
  );
}
