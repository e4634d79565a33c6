// test/console/follow.long.test.ts imports this file, so it must not depend on a browser.

/** The views of the System screen. */
export const SYSTEM_VIEWS = {
  diagram: { title: 'System', tab: 'Diagram' },
  health: { title: 'Health', tab: 'Health' },
  tasks: { title: 'Tasks', tab: 'Tasks' },
  events: { title: 'Services and their events', tab: 'Events' },
  generations: { title: 'Generations and hooks', tab: 'Generations' },
  audit: { title: 'Audit backends', tab: 'Audit' },
  certificates: { title: 'Certificate rotations', tab: 'TLS' },
  masters: { title: 'Salt masters', tab: 'Masters' },
  keys: { title: 'Keys', tab: 'Keys' },
  api: { title: 'The API and the store', tab: 'Store' },
  nats: { title: 'NATS', tab: 'NATS' },
} as const;
export type ViewId = keyof typeof SYSTEM_VIEWS;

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
