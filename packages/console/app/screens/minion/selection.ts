// On a narrow screen, the selected pillar covers the table unless the URL has `front=list`.
import { linkTo, navigate, route, setQuery } from '../../lib/router.ts';

const narrowScreen = matchMedia('(max-width: 900px)');

/** Selects a pillar and keeps the table visible. */
export function selectPillar(name: string): void {
  setQuery({ key: name, front: narrowScreen.matches ? 'list' : undefined });
}

/** Selects a pillar and shows it. On a narrow screen, Back then returns to the table. */
export function openPillar(name: string): void {
  selectPillar(name);
  const { path, query } = route.value;
  if (query.front !== undefined) navigate(linkTo(path, { ...query, front: undefined }));
}
