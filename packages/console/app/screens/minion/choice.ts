// On a narrow screen, the selected pillar covers the table unless the URL has `front=list`.
import { address, go, linkTo, setQuery } from '../../lib/address.ts';

const narrowScreen = matchMedia('(max-width: 900px)');

/** Selects a pillar and keeps the table visible. */
export function choose(name: string): void {
  setQuery({ key: name, front: narrowScreen.matches ? 'list' : undefined });
}

/** Selects a pillar and shows it. On a narrow screen, Back then returns to the table. */
export function open(name: string): void {
  choose(name);
  const { path, query } = address.value;
  if (query.front !== undefined) go(linkTo(path, { ...query, front: undefined }));
}
