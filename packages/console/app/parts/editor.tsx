import { useLayoutEffect } from 'preact/hooks';
import { openEditor, type Task } from '../editor/task.ts';

/** Opens the editor on mount. `onClose` is called after a save, and also when the user leaves with a draft. */
export function Opener({ task, onClose }: { task: Task; onClose: () => void }) {
  useLayoutEffect(() => openEditor({ task, onClose }), []);
  return null;
}

export function Editor({ pid, onClose }: { pid: string; onClose: () => void }) {
  return <Opener task={{ kind: 'change', pid }} onClose={onClose} />;
}
