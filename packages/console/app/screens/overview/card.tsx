import type { ComponentChildren } from 'preact';
import type { LoadState } from '../../api/load.ts';

export const MAX_CARD_ROWS = 8;

type CardProps<T> = {
  title: string;
  /** The screen that lists all rows. */
  link: string;
  /** Undefined if the user's role does not cover the rows. */
  loaded: LoadState<readonly T[]> | undefined;
  empty: string;
  children: (row: T) => ComponentChildren;
};

/** Shows the first rows of a list. If one card fails to load, the others are unaffected. */
export function OverviewListCard<T>({ title, link, loaded, empty, children }: CardProps<T>) {
  const { data: rows, error } = loaded ?? {};
  return (
    <section class="sheet card" aria-label={title} aria-busy={loaded !== undefined && !rows && !error}>
      <h2>
        {title} {loaded && <a href={link}>Show all</a>}
      </h2>
      {loaded === undefined && <p class="faint">Your role does not cover this.</p>}
      {error && <p class="alarm">Could not load this: {error.message}.</p>}
      {rows?.length === 0 && <p class="faint">{empty}</p>}
      <ul>{rows?.slice(0, MAX_CARD_ROWS).map(children)}</ul>
      {rows !== undefined && rows.length > MAX_CARD_ROWS && <p class="faint">There are more.</p>}
    </section>
  );
}
