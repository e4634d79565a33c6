import { options } from 'preact';
import { escapeMultiline } from './values.ts';

/**
 * Escapes invisible characters in all text on the page, as `explain` does. The names of users, minions and collections
 * can also contain bidirectional controls, and handling them here means that no screen can forget to.
 */
export function installInvisibleTextEscaping(): void {
  const previousHook = options.vnode;
  options.vnode = (vnode) => {
    // Preact keeps the content of a text node as its props.
    const node = vnode as { props: unknown };
    if (typeof node.props === 'string') node.props = escapeMultiline(node.props);
    previousHook?.(vnode);
  };
}
