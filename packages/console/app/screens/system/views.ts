import { SYSTEM_VIEWS, type ViewId } from '../../frame/routes.ts';
import { linkTo } from '../../lib/router.ts';

export { SYSTEM_VIEWS, type ViewId };

export function isSystemView(id: string): id is ViewId {
  return Object.hasOwn(SYSTEM_VIEWS, id);
}

/** @param item a task or a service */
export function linkToView(view: ViewId, item?: string): string {
  if (view === 'health') return linkTo(['health']);
  if (view === 'diagram') return linkTo(['system']);
  return linkTo(['system', view, ...(item === undefined ? [] : [item])]);
}
