import { signal } from '@preact/signals';
import { Component, type ComponentChildren } from 'preact';
import { useEffect, useId, useLayoutEffect, useRef, useState } from 'preact/hooks';

const OVERSCAN_ROWS = 6;
const ROW_PX = { desktop: 34, oneLine: 40, twoLines: 60 };
const KEY_STEPS: Record<string, number> = {
  ArrowDown: 1,
  j: 1,
  ArrowUp: -1,
  k: -1,
  PageDown: 15,
  PageUp: -15,
  End: 1e9,
  Home: -1e9,
};

const phoneQuery = matchMedia('(max-width: 700px)');
const isPhone = signal(phoneQuery.matches);
phoneQuery.addEventListener('change', () => {
  isPhone.value = phoneQuery.matches;
});

type ListProps<T> = {
  label: string;
  rows: readonly T[];
  children: (row: T) => ComponentChildren;
  /** Called on click or Enter. */
  onOpen: (row: T, byKeyboard: boolean) => void;
  /** Whether the screen's keyboard shortcuts go to this list. */
  isPrimary?: boolean;
  /** The row height on a phone. */
  phoneRowHeight?: 'oneLine' | 'twoLines';
  isHeading?: (row: T) => boolean;
  /** Set this if the caller controls the selection. */
  selection?: { index: number; set: (row: T) => void };
  /** Called to load the next page when the end of the list scrolls into view. */
  loadMore?: () => void;
};

/** A virtualized list: only the visible rows are rendered. */
export function VirtualList<T>(props: ListProps<T>) {
  const {
    label,
    rows,
    onOpen,
    isPrimary,
    phoneRowHeight = 'twoLines',
    isHeading,
    selection,
    loadMore,
  } = props;
  const id = useId();
  const [localIndex, setLocalIndex] = useState(0);
  const selected = selection?.index ?? Math.min(localIndex, rows.length - 1);
  const rowPx = ROW_PX[isPhone.value ? phoneRowHeight : 'desktop'];
  const { ref, from, count, onScroll } = useVisibleRows(selected, rowPx);
  const to = from + count;
  useEffect(() => {
    if (to >= rows.length) loadMore?.();
  }, [to >= rows.length, rows]);
  const onKeyDown = (event: KeyboardEvent) => {
    const step = event.key === 'Enter' ? 0 : KEY_STEPS[event.key];
    if (step === undefined || event.ctrlKey || event.metaKey || rows.length === 0) return;
    event.preventDefault();
    let next = Math.max(0, Math.min(rows.length - 1, selected + step));
    if (isHeading?.(rows[next] as T)) next += next > 0 && step < 0 ? -1 : 1;
    setLocalIndex(next);
    if (step === 0) onOpen(rows[next] as T, true);
    else selection?.set(rows[next] as T);
  };
  // Reuse the elements of rows that scroll out of view, because updating text is much cheaper than creating elements.
  const indexes = Array.from({ length: count }, (_, slot) => to - 1 - ((to - 1 - slot) % count));
  return (
    <div
      ref={ref}
      class={isPrimary ? 'list primary' : 'list'}
      role="listbox"
      tabIndex={0}
      aria-label={label}
      aria-activedescendant={selected >= from && selected < to ? `${id}-${selected}` : undefined}
      onScroll={onScroll}
      onPointerMove={({ currentTarget }) => currentTarget.toggleAttribute('data-pointed', true)}
      onKeyDown={onKeyDown}
    >
      <div class="pad" style={{ height: `${rows.length * rowPx}px` }}>
        {indexes.map(
          (index) =>
            index < rows.length && (
              <Slot list={props} listId={id} index={index} rowPx={rowPx} isSelected={index === selected} />
            ),
        )}
      </div>
    </div>
  );
}

type SlotProps<T> = { list: ListProps<T>; listId: string; index: number; rowPx: number; isSelected: boolean };

/** A reusable slot for one row. Scrolling rerenders it only when it is assigned a different row. */
class Slot<T> extends Component<SlotProps<T>> {
  override shouldComponentUpdate(next: SlotProps<T>): boolean {
    const { list, index, rowPx, isSelected } = this.props;
    return (
      next.list !== list || next.index !== index || next.rowPx !== rowPx || next.isSelected !== isSelected
    );
  }

  override render({ list, listId, index, rowPx, isSelected }: SlotProps<T>) {
    const row = list.rows[index] as T;
    const style = { top: `${index * rowPx}px`, height: `${rowPx}px` };
    const option = {
      id: `${listId}-${index}`,
      role: 'option' as const,
      'aria-posinset': index + 1,
      'aria-setsize': list.loadMore ? -1 : list.rows.length,
      'aria-selected': isSelected,
      onClick: () => list.onOpen(row, false),
    };
    return (
      <div style={style} {...(list.isHeading?.(row) ? { 'aria-hidden': true } : option)}>
        {list.children(row)}
      </div>
    );
  }
}

/** Tracks which rows are visible, and scrolls to the selected row when the selection changes. */
function useVisibleRows(selected: number, rowPx: number) {
  const ref = useRef<HTMLDivElement>(null);
  const [from, setFrom] = useState(0);
  const [count, setCount] = useState(0);
  const onScroll = () => {
    setFrom(Math.max(0, Math.floor((ref.current?.scrollTop ?? 0) / rowPx) - OVERSCAN_ROWS));
    // Don't highlight rows that scroll under a stationary pointer.
    ref.current?.removeAttribute('data-pointed');
  };
  const measure = () => {
    onScroll();
    setCount(Math.ceil((ref.current?.clientHeight ?? 0) / rowPx) + 2 * OVERSCAN_ROWS);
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
  return { ref, from, count, onScroll };
}
