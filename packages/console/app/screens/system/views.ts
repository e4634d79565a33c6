import { linkTo } from '../../lib/router.ts';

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

export function isSystemView(id: string): id is ViewId {
  return Object.hasOwn(SYSTEM_VIEWS, id);
}

/** @param item a task or a service */
export function linkToView(view: ViewId, item?: string): string {
  if (view === 'health') return linkTo(['health']);
  if (view === 'diagram') return linkTo(['system']);
  return linkTo(['system', view, ...(item === undefined ? [] : [item])]);
}
