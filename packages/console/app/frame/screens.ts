import { may, seesEstate } from '../api/client.ts';

const SCREENS = [
  { id: 'overview', title: 'Overview' },
  { id: 'minions', title: 'Minions' },
  { id: 'collections', title: 'Collections' },
  { id: 'proposals', title: 'Proposals' },
  { id: 'activity', title: 'Activity' },
  { id: 'health', title: 'Health', isOffered: seesEstate },
  { id: 'tokens', title: 'Tokens', isOffered: () => may('token:read') },
] as const;

/** The screens of the top bar that the user's roles cover. `g` and the first letter of its id opens one. */
export function offeredScreens() {
  return SCREENS.filter((screen) => !('isOffered' in screen) || screen.isOffered());
}
