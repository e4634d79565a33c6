import { canReadEstate, hasPermission } from '../api/client.ts';
import { canCall, isTeamMember, listTeams } from '../api/permissions.ts';
import type { IconName } from '../components/icon.tsx';
import { linkTo } from '../lib/router.ts';
import { linkToView, type ViewId } from '../screens/system/views.ts';

type Screen = { id: string; title: string; icon: IconName; link: string };

const SCREENS = [
  { id: 'overview', title: 'Overview' },
  { id: 'minions', title: 'Minions' },
  { id: 'collections', title: 'Collections' },
  { id: 'proposals', title: 'Proposals' },
  { id: 'activity', title: 'Activity' },
  { id: 'system', title: 'System', isOffered: canReadEstate },
  { id: 'tokens', title: 'Tokens', isOffered: () => hasPermission('token:read') },
] as const;

/** A team member who has no System screen gets these views of it as screens. */
const TEAM_SCREENS = [
  { id: 'tasks', title: 'Tasks', icon: 'run', link: linkToView('tasks') },
  { id: 'events', title: 'Services', icon: 'system', link: linkToView('events') },
] as const;

/** Returns the top bar's screens that the user's roles cover. */
export function listAvailableScreens(): Screen[] {
  const screens = SCREENS.filter((screen) => !('isOffered' in screen) || screen.isOffered());
  return [
    ...screens.map(({ id, title }) => ({ id, title, icon: id, link: linkTo([id]) })),
    ...TEAM_SCREENS.filter(({ id }) => !canReadEstate() && canOpenView(id)),
  ];
}

export function canOpenView(view: ViewId): boolean {
  if (canReadEstate()) return true;
  if (view === 'events')
    return canCall('GET /services') && listTeams().some(({ services }) => services.length > 0);
  return view === 'tasks' && isTeamMember();
}

/** Maps the keys that follow `g` to the screens that they open. Each is the first letter of a title. */
export function getScreenShortcuts(): Map<string, string> {
  const health = canReadEstate() ? [{ title: 'Health', link: linkToView('health') }] : [];
  return new Map(
    [...listAvailableScreens(), ...health].map(({ title, link }) => [title.charAt(0).toLowerCase(), link]),
  );
}
