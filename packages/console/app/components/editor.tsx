import { useLayoutEffect } from 'preact/hooks';
import { type EditorTask, openEditor } from '../editor/task.ts';

/** Opens the editor on mount. `onClose` is called after a save, and also when the user leaves with a draft. */
export function OpenEditorOnMount({ task, onClose }: { task: EditorTask; onClose: () => void }) {
  useLayoutEffect(() => openEditor({ task, onClose }), []);
  return null;
}

export function PillarEditor({ pid, onClose }: { pid: string; onClose: () => void }) {
  return <OpenEditorOnMount task={{ kind: 'change', pid }} onClose={onClose} />;
}
