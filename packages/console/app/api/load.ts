import { signal } from '@preact/signals';
import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import { isTransient } from './client.ts';
import { type FollowOptions, follow, type Outcome, openFormCount, RETRY_SECONDS } from './follow.ts';

export { useAction } from './action.ts';
export { isTransient, RETRY_SECONDS };

export const PAGE_SIZE = '500';

/** While `isStale` is true, `data` is still the result of the previous query. */
export type LoadState<T> = { data?: T; error?: Error; isStale: boolean; retry: () => void };
type Page<T> = { items: T[]; next_cursor: string | null };
type Pages<T> = Page<T> & { pageCount: number };

const revision = signal(0);

/** Reloads all data on the screen. */
export function refreshScreen(): void {
  revision.value += 1;
}

/** While the calling component is mounted, what is on the screen stays as it is, and updates are only offered. */
export function useHeldUpdates(): void {
  useLayoutEffect(() => {
    openFormCount.value += 1;
    return () => {
      openFormCount.value -= 1;
    };
  }, []);
}

/**
 * Loads data when `queryKey` changes and after `refreshScreen`, and keeps it current while the tab is visible. `read`
 * should pass its signal to `callApi`, because the operations that it calls decide how often it is repeated.
 * @param options a number is `pollMs`
 */
export function useLoad<T>(
  read: (signal: AbortSignal) => Promise<T> | undefined,
  queryKey: readonly unknown[],
  options?: number | FollowOptions<T>,
): LoadState<T> {
  const followOptions = typeof options === 'object' ? options : { pollMs: options };
  const currentKey = [...queryKey, revision.value];
  const [state, setState] = useState<Outcome<T> & { loadedKey: unknown[] }>({ loadedKey: [] });
  const [attempt, setAttempt] = useState(0);
  const retry = () => setAttempt((count) => count + 1);
  const latestRead = useRef(read);
  latestRead.current = read;
  useLayoutEffect(() => {
    const controller = new AbortController();
    const show = (outcome: Outcome<T>) => setState({ ...outcome, loadedKey: currentKey });
    void follow((signal) => latestRead.current(signal), show, followOptions, controller.signal);
    return () => controller.abort();
  }, [...currentKey, attempt, followOptions.pollMs, followOptions.follows]);
  const isStale = currentKey.some((keyPart, index) => keyPart !== state.loadedKey[index]);
  return { data: state.data, error: state.error, isStale, retry };
}

/**
 * Like `useLoad`, but for a paged list. `loadMore` loads the next page, and is undefined after the last one. A list
 * that follows changes reloads as many pages as it shows. `summary` is that of the first page.
 */
export function usePages<T, Summary = never>(
  read: (cursor: string | undefined, signal?: AbortSignal) => Promise<Page<T> & { summary?: Summary }>,
  queryKey: readonly unknown[],
  options?: number | Omit<FollowOptions<never>, 'mustOffer'>,
): LoadState<T[]> & { loadMore?: () => void; summary?: Summary } {
  const keepsPages = typeof options !== 'object' || options.follows !== false;
  const wanted = useMemo(() => ({ pageCount: 1 }), queryKey);
  const loaded = useLoad(
    async (signal) => {
      let pages = { ...(await read(undefined, signal)), pageCount: 1 };
      while (keepsPages && pages.next_cursor && pages.pageCount < wanted.pageCount)
        pages = appendPage(pages, await read(pages.next_cursor, signal));
      return pages;
    },
    queryKey,
    options,
  );
  const [accumulated, setAccumulated] = useState<Pages<T> & { from: unknown; error?: Error }>();
  const extendingPages = useRef<unknown>(undefined);
  const currentAccumulated = accumulated?.from === loaded.data ? accumulated : undefined;
  const pages = currentAccumulated ?? loaded.data;
  const loadMore = () => {
    if (!pages?.next_cursor || loaded.isStale || extendingPages.current === pages) return;
    extendingPages.current = pages;
    wanted.pageCount = pages.pageCount + 1;
    read(pages.next_cursor).then(
      (nextPage) => setAccumulated({ ...appendPage(pages, nextPage), error: undefined, from: loaded.data }),
      (error) => {
        setAccumulated({ ...pages, error, from: loaded.data });
        if (isTransient(error)) setTimeout(loaded.retry, RETRY_SECONDS * 1000);
      },
    );
  };
  return {
    ...loaded,
    data: pages?.items,
    summary: loaded.data?.summary,
    error: loaded.error ?? currentAccumulated?.error,
    loadMore: pages?.next_cursor ? loadMore : undefined,
  };
}

function appendPage<T, P extends Pages<T>>(pages: P, { items, next_cursor }: Page<T>): P {
  return { ...pages, items: [...pages.items, ...items], next_cursor, pageCount: pages.pageCount + 1 };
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
