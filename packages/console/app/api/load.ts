import { signal } from '@preact/signals';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { isTabVisible } from './change-stream.ts';
import { ApiError } from './client.ts';

export const RETRY_SECONDS = 5;
export const PAGE_SIZE = '500';

/** While `isStale` is true, `data` is still the result of the previous query. */
export type LoadState<T> = { data?: T; error?: Error; isStale: boolean; retry: () => void };
type Page<T> = { items: T[]; next_cursor: string | null };

const revision = signal(0);

/** Reloads all data on the screen. */
export function refreshScreen(): void {
  revision.value += 1;
}

/** Whether the same request may succeed later. */
export function isTransient(error: unknown): boolean {
  return error instanceof ApiError && (error.status === 0 || error.status === 429 || error.status >= 500);
}

/**
 * Loads data when `queryKey` changes, after `refreshScreen`, after a transient error, and every `pollIntervalMs` while the
 * tab is visible.
 */
export function useLoad<T>(
  read: (signal: AbortSignal) => Promise<T> | undefined,
  queryKey: readonly unknown[],
  pollIntervalMs?: number,
): LoadState<T> {
  const currentKey = [...queryKey, revision.value];
  const [state, setState] = useState<{ data?: T; error?: Error; loadedKey: unknown[] }>({ loadedKey: [] });
  const [attempt, setAttempt] = useState(0);
  const retry = () => setAttempt((count) => count + 1);
  useLayoutEffect(() => {
    const controller = new AbortController();
    const settle = (outcome: { data?: T; error?: Error }) => {
      if (!controller.signal.aborted) setState({ ...outcome, loadedKey: currentKey });
    };
    Promise.resolve(read(controller.signal)).then(
      (data) => settle({ data }),
      (error) => settle({ error }),
    );
    return () => controller.abort();
  }, [...currentKey, attempt]);
  const isStale = currentKey.some((keyPart, index) => keyPart !== state.loadedKey[index]);
  const delayMs = isTransient(state.error) ? RETRY_SECONDS * 1000 : state.error ? undefined : pollIntervalMs;
  useEffect(() => {
    if (delayMs === undefined || isStale || !isTabVisible.value) return;
    const timer = setTimeout(retry, delayMs);
    return () => clearTimeout(timer);
  }, [state, delayMs, isStale, isTabVisible.value]);
  return { data: state.data, error: state.error, isStale, retry };
}

/**
 * Like `useLoad`, but for a paged list. `loadMore` loads the next page, and is undefined after the last one. It also
 * stops the polling, which would drop the later pages.
 */
export function usePages<T>(
  read: (cursor: string | undefined, signal?: AbortSignal) => Promise<Page<T>>,
  queryKey: readonly unknown[],
  pollIntervalMs?: number,
): LoadState<T[]> & { loadMore?: () => void } {
  const [isPolled, setPolled] = useState(true);
  useEffect(() => setPolled(true), queryKey);
  const firstPage = useLoad(
    (signal) => read(undefined, signal),
    queryKey,
    isPolled ? pollIntervalMs : undefined,
  );
  const [accumulated, setAccumulated] = useState<Page<T> & { from: unknown; error?: Error }>();
  const extendingPage = useRef<unknown>(undefined);
  const currentAccumulated = accumulated?.from === firstPage.data ? accumulated : undefined;
  const page = currentAccumulated ?? firstPage.data;
  const loadMore = () => {
    if (!page?.next_cursor || firstPage.isStale || extendingPage.current === page) return;
    extendingPage.current = page;
    if (pollIntervalMs !== undefined) setPolled(false);
    read(page.next_cursor).then(
      (nextPage) =>
        setAccumulated({ ...nextPage, items: [...page.items, ...nextPage.items], from: firstPage.data }),
      (error) => {
        setAccumulated({ ...page, error, from: firstPage.data });
        if (isTransient(error)) setTimeout(firstPage.retry, RETRY_SECONDS * 1000);
      },
    );
  };
  return {
    ...firstPage,
    data: page?.items,
    error: firstPage.error ?? currentAccumulated?.error,
    loadMore: page?.next_cursor ? loadMore : undefined,
  };
}

/** Reads pages until the list ends, or has at least `minItems` items. @throws ApiError */
export async function readPages<T>(
  read: (cursor: string | undefined) => Promise<Page<T>>,
  minItems = Number.POSITIVE_INFINITY,
): Promise<T[]> {
  const items: T[] = [];
  let cursor: string | undefined;
  do {
    const page = await read(cursor);
    items.push(...page.items);
    cursor = page.next_cursor ?? undefined;
  } while (cursor !== undefined && items.length < minItems);
  return items;
}

/** Runs a button's action and tracks its error. Clicks are ignored while the action is running. */
export function useAction() {
  const [state, setState] = useState<{ isBusy?: boolean; error?: Error }>({});
  const run = (action: () => Promise<unknown>) => {
    if (state.isBusy) return;
    setState({ isBusy: true });
    action().then(
      () => setState({}),
      (error) => setState({ error }),
    );
  };
  return { ...state, run };
}
