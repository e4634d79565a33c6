import { canReadEstate, hasPermission } from '../api/client.ts';

const SCREENS = [
  { id: 'overview', title: 'Overview' },
  { id: 'minions', title: 'Minions' },
  { id: 'collections', title: 'Collections' },
  { id: 'proposals', title: 'Proposals' },
  { id: 'activity', title: 'Activity' },
  { id: 'system', title: 'System', isOffered: canReadEstate },
  { id: 'tokens', title: 'Tokens', isOffered: () => hasPermission('token:read') },
] as const;

/** Returns the top bar's screens that the user's roles cover. */
export function listAvailableScreens() {
  return SCREENS.filter((screen) => !('isOffered' in screen) || screen.isOffered());
}

/** Returns the IDs of the screens that open with `g` and their first letter. */
export function listShortcutScreens(): string[] {
  return [...listAvailableScreens().map(({ id }) => id), ...(canReadEstate() ? ['health'] : [])];
}
