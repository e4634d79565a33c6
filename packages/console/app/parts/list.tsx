import { signal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import { useEffect, useId, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';

const SPARE_ROWS = 6;
const ROW_PX = { desktop: 34, oneLine: 40, twoLines: 60 };
const STEPS: Record<string, number> = {
  ArrowDown: 1,
  j: 1,
  ArrowUp: -1,
  k: -1,
  PageDown: 15,
  PageUp: -15,
  End: 1e9,
  Home: -1e9,
};

const phone = matchMedia('(max-width: 700px)');
const isPhone = signal(phone.matches);
phone.addEventListener('change', () => {
  isPhone.value = phone.matches;
});

type ListProps<T> = {
  label: string;
  rows: readonly T[];
  children: (row: T) => ComponentChildren;
  /** A click, or Enter. */
  onOpen: (row: T, byKeyboard: boolean) => void;
  /** The list that the keys of the screen go to. */
  isPrimary?: boolean;
  /** How tall a row is on a phone. */
  onPhone?: 'oneLine' | 'twoLines';
  isHeading?: (row: T) => boolean;
  /** For a list whose selection is kept elsewhere. */
  selection?: { index: number; set: (row: T) => void };
  /** Loads the next page, when the end comes into sight. */
  more?: () => void;
};

/** A list of any length. Only the rows in sight exist. */
export function List<T>({
  label,
  rows,
  children,
  onOpen,
  isPrimary,
  onPhone = 'twoLines',
  isHeading,
  selection,
  more,
}: ListProps<T>) {
  const id = useId();
  const [own, setOwn] = useState(0);
  const selected = selection?.index ?? Math.min(own, rows.length - 1);
  const rowPx = ROW_PX[isPhone.value ? onPhone : 'desktop'];
  const { ref, from, to, measure } = useWindow(selected, rowPx);
  useEffect(() => {
    if (to >= rows.length) more?.();
  }, [to, rows]);
  const onKeyDown = (event: KeyboardEvent) => {
    const step = event.key === 'Enter' ? 0 : STEPS[event.key];
    if (step === undefined || event.ctrlKey || event.metaKey || rows.length === 0) return;
    event.preventDefault();
    let next = Math.max(0, Math.min(rows.length - 1, selected + step));
    if (isHeading?.(rows[next] as T)) next += next > 0 && step < 0 ? -1 : 1;
    setOwn(next);
    if (step === 0) onOpen(rows[next] as T, true);
    else selection?.set(rows[next] as T);
  };
  const propsOf = (row: T, index: number) => {
    if (isHeading?.(row)) return { 'aria-hidden': true };
    const place = {
      'aria-posinset': index + 1,
      'aria-setsize': more ? -1 : rows.length,
      'aria-selected': index === selected,
    };
    return { ...place, id: `${id}-${index}`, role: 'option' as const, onClick: () => onOpen(row, false) };
  };
  const px = (count: number) => `${count * rowPx}px`;
  return (
    <div
      ref={ref}
      class={isPrimary ? 'list primary' : 'list'}
      role="listbox"
      tabIndex={0}
      aria-label={label}
      aria-activedescendant={selected >= from && selected < to ? `${id}-${selected}` : undefined}
      onScroll={measure}
      onKeyDown={onKeyDown}
    >
      <div class="pad" style={{ height: px(rows.length) }}>
        {rows.slice(from, to).map((row, i) => (
          <div key={from + i} style={{ top: px(from + i), height: px(1) }} {...propsOf(row, from + i)}>
            <Row row={row} draw={children} />
          </div>
        ))}
      </div>
    </div>
  );
}

/** Scrolling draws only the rows that come into sight. */
function Row<T>({ row, draw }: { row: T; draw: ListProps<T>['children'] }) {
  return useMemo(() => draw(row), [row, draw]);
}

/** Which rows are in sight. It scrolls to the selected row when that changes. */
function useWindow(selected: number, rowPx: number) {
  const ref = useRef<HTMLDivElement>(null);
  const [from, setFrom] = useState(0);
  const [count, setCount] = useState(0);
  const measure = () => {
    const { scrollTop = 0, clientHeight = 0 } = ref.current ?? {};
    setFrom(Math.max(0, Math.floor(scrollTop / rowPx) - SPARE_ROWS));
    setCount(Math.ceil(clientHeight / rowPx) + 2 * SPARE_ROWS);
  };
  useLayoutEffect(() => {
    const observer = new ResizeObserver(measure);
    observer.observe(ref.current as Element);
    return () => observer.disconnect();
  }, [rowPx]);
  useLayoutEffect(() => {
    const list = ref.current as Element;
    const top = selected * rowPx;
    if (top < list.scrollTop) list.scrollTop = top - rowPx;
    else list.scrollTop = Math.max(list.scrollTop, top + rowPx - list.clientHeight);
    measure();
  }, [selected, rowPx]);
  return { ref, from, to: from + count, measure };
}
