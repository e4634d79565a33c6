// On a narrow screen, the chosen pillar covers the table, unless the address has `front=list`.
import { address, go, linkTo, setQuery } from '../../lib/address.ts';

const narrow = matchMedia('(max-width: 900px)');

/** Chooses a pillar, and leaves the table in sight. */
export function choose(name: string): void {
  setQuery({ key: name, front: narrow.matches ? 'list' : undefined });
}

/** Chooses a pillar and shows it. On a narrow screen, Back then leads to the table. */
export function open(name: string): void {
  choose(name);
  const { path, query } = address.value;
  if (query.front !== undefined) go(linkTo(path, { ...query, front: undefined }));
}
