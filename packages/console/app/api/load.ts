import { signal } from '@preact/signals';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { ApiError } from './client.ts';
import { isVisible } from './live.ts';

export const RETRY_S = 5;
export const PAGE_ROWS = '500';

/** While `isStale` is true, `data` is still the result of the previous query. */
export type Loaded<T> = { data?: T; error?: Error; isStale: boolean; retry: () => void };
type Page<T> = { items: T[]; next_cursor: string | null };

const revision = signal(0);

/** Reloads all data on the screen. */
export function refresh(): void {
  revision.value += 1;
}

/** Whether the same request may succeed later. */
export function isTransient(error: unknown): boolean {
  return error instanceof ApiError && (error.status === 0 || error.status === 429 || error.status >= 500);
}

/**
 * Loads data when `question` changes, after `refresh`, after a transient error, and every `everyMs` while the tab is
 * visible.
 */
export function useLoad<T>(
  read: (signal: AbortSignal) => Promise<T> | undefined,
  question: readonly unknown[],
  everyMs?: number,
): Loaded<T> {
  const asked = [...question, revision.value];
  const [state, setState] = useState<{ data?: T; error?: Error; answers: unknown[] }>({ answers: [] });
  const [attempt, setAttempt] = useState(0);
  const retry = () => setAttempt((count) => count + 1);
  useLayoutEffect(() => {
    const stop = new AbortController();
    const settle = (outcome: { data?: T; error?: Error }) => {
      if (!stop.signal.aborted) setState({ ...outcome, answers: asked });
    };
    Promise.resolve(read(stop.signal)).then(
      (data) => settle({ data }),
      (error) => settle({ error }),
    );
    return () => stop.abort();
  }, [...asked, attempt]);
  const isStale = asked.some((one, index) => one !== state.answers[index]);
  const pauseMs = isTransient(state.error) ? RETRY_S * 1000 : state.error ? undefined : everyMs;
  useEffect(() => {
    if (pauseMs === undefined || isStale || !isVisible.value) return;
    const timer = setTimeout(retry, pauseMs);
    return () => clearTimeout(timer);
  }, [state, pauseMs, isStale, isVisible.value]);
  return { data: state.data, error: state.error, isStale, retry };
}

/**
 * Like `useLoad`, but for a paged list. `more` loads the next page, and is undefined after the last one. It also stops
 * the polling, which would drop the later pages.
 */
export function usePages<T>(
  read: (cursor: string | undefined, signal?: AbortSignal) => Promise<Page<T>>,
  question: readonly unknown[],
  everyMs?: number,
): Loaded<T[]> & { more?: () => void } {
  const [isPolled, setPolled] = useState(true);
  useEffect(() => setPolled(true), question);
  const first = useLoad((signal) => read(undefined, signal), question, isPolled ? everyMs : undefined);
  const [grown, setGrown] = useState<Page<T> & { from: unknown; error?: Error }>();
  const extending = useRef<unknown>(undefined);
  const later = grown?.from === first.data ? grown : undefined;
  const page = later ?? first.data;
  const more = () => {
    if (!page?.next_cursor || first.isStale || extending.current === page) return;
    extending.current = page;
    if (everyMs !== undefined) setPolled(false);
    read(page.next_cursor).then(
      (next) => setGrown({ ...next, items: [...page.items, ...next.items], from: first.data }),
      (error) => {
        setGrown({ ...page, error, from: first.data });
        if (isTransient(error)) setTimeout(first.retry, RETRY_S * 1000);
      },
    );
  };
  return {
    ...first,
    data: page?.items,
    error: first.error ?? later?.error,
    more: page?.next_cursor ? more : undefined,
  };
}

/** Reads pages until the list ends, or has at least `enough` items. @throws ApiError */
export async function readPages<T>(
  read: (cursor: string | undefined) => Promise<Page<T>>,
  enough = Number.POSITIVE_INFINITY,
): Promise<T[]> {
  const items: T[] = [];
  let cursor: string | undefined;
  do {
    const page = await read(cursor);
    items.push(...page.items);
    cursor = page.next_cursor ?? undefined;
  } while (cursor !== undefined && items.length < enough);
  return items;
}

/** Runs a button's action and tracks its error. Clicks are ignored while the action is running. */
export function useAction() {
  const [state, setState] = useState<{ isBusy?: boolean; error?: Error }>({});
  const run = (act: () => Promise<unknown>) => {
    if (state.isBusy) return;
    setState({ isBusy: true });
    act().then(
      () => setState({}),
      (error) => setState({ error }),
    );
  };
  return { ...state, run };
}
