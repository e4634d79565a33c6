import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';

type TabsProps = { label: string; current: string | undefined; children: ComponentChildren };

/** A screen's views. On a phone they scroll sideways in one row, with the current one in the middle. */
export function Tabs({ label, current, children }: TabsProps) {
  const ref = useRef<HTMLElement>(null);
  useLayoutEffect(() => {
    const row = ref.current as HTMLElement;
    const observer = new ResizeObserver(() => {
      const tab = row.querySelector<HTMLElement>('[aria-current], [aria-pressed=true]');
      if (tab) row.scrollLeft = tab.offsetLeft - (row.clientWidth - tab.offsetWidth) / 2;
    });
    observer.observe(row);
    return () => observer.disconnect();
  }, [current]);
  return (
    <nav ref={ref} class="tools views" aria-label={label}>
      {children}
    </nav>
  );
}
