import { SYSTEM_VIEWS, type ViewId } from '../screens/system/views.ts';

/** Every kind of address that the console shows a screen for. `*` stands for an ID. */
const SCREEN_ROUTES = [
  'overview',
  'minions',
  'minions/*/*',
  'pillars/*',
  'collections',
  'collections/*',
  'proposals',
  'proposals/*',
  'tokens',
  'activity',
  'health',
  'system',
  'system/tasks/*',
  'system/events/*',
  'system/masters/*',
] as const;

export type Route = (typeof SCREEN_ROUTES)[number] | `system/${ViewId}`;

export const ROUTES: readonly Route[] = [
  ...SCREEN_ROUTES,
  ...(Object.keys(SYSTEM_VIEWS) as ViewId[]).map((view) => `system/${view}` as const),
];

/** Returns the longest route that a path starts with. */
export function findRoute(path: readonly string[]): Route | undefined {
  if (path.length === 0) return 'overview';
  return ROUTES.filter((route) =>
    route.split('/').every((part, index) => index < path.length && (part === '*' || part === path[index])),
  ).sort((a, b) => b.length - a.length)[0];
}
