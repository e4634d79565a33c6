import { useLayoutEffect } from 'preact/hooks';
import { openEditor, type Task } from '../editor/task.ts';

/** Opens the editor over the page when it appears. `onClose` follows a save, and also leaving with a draft. */
export function Opener({ task, onClose }: { task: Task; onClose: () => void }) {
  useLayoutEffect(() => openEditor({ task, onClose }), []);
  return null;
}

/** Edits the value of a pillar. */
export function Editor({ pid, onClose }: { pid: string; onClose: () => void }) {
  return <Opener task={{ kind: 'change', pid }} onClose={onClose} />;
}
