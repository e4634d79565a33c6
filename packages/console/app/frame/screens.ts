import { may, seesEstate } from '../api/client.ts';

const SCREENS = [
  { id: 'overview', title: 'Overview' },
  { id: 'minions', title: 'Minions' },
  { id: 'collections', title: 'Collections' },
  { id: 'proposals', title: 'Proposals' },
  { id: 'activity', title: 'Activity' },
  { id: 'system', title: 'System', isOffered: seesEstate },
  { id: 'tokens', title: 'Tokens', isOffered: () => may('token:read') },
] as const;

/** Returns the top bar's screens that the user's roles cover. */
export function offeredScreens() {
  return SCREENS.filter((screen) => !('isOffered' in screen) || screen.isOffered());
}

/** Returns the IDs of the screens that open with `g` and their first letter. */
export function screensWithKeys(): string[] {
  return [...offeredScreens().map(({ id }) => id), ...(seesEstate() ? ['health'] : [])];
}
