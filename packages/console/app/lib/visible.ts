import { options } from 'preact';
import { escapeInLines } from './values.ts';

/**
 * Writes the invisible characters of every text on the page as escapes, as `explain` does. Names of users, minions and
 * collections may hold a change of direction too, and no screen can forget it here.
 */
export function escapeAllText(): void {
  const next = options.vnode;
  options.vnode = (vnode) => {
    // Preact keeps the content of a text node as its props.
    const node = vnode as { props: unknown };
    if (typeof node.props === 'string') node.props = escapeInLines(node.props);
    next?.(vnode);
  };
}
