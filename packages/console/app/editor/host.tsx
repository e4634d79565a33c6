import { useEffect, useLayoutEffect, useRef } from 'preact/hooks';
import { useLoad } from '../api/load.ts';
import { Button } from '../components/controls.tsx';
import { Icon } from '../components/icon.tsx';
import { Await } from '../components/states.tsx';
import { focusOn } from '../lib/keyboard.ts';
import { linkTo, route } from '../lib/router.ts';
import { closeEditor, type EditorRequest, editorRequest, getDraftKey } from './task.ts';

/** Hosts the editor dialog. It sits outside the screens, so the editor stays open if a screen fails to load. */
export function EditorHost() {
  const request = editorRequest.value;
  const screen = linkTo(route.value.path);
  // Switching screens or signing out closes the editor.
  useLayoutEffect(() => closeEditor, [screen]);
  return request ? <Dialog key={getDraftKey(request.task)} request={request} /> : null;
}

function Dialog({ request }: { request: EditorRequest }) {
  const dialog = useRef<HTMLDialogElement>(null);
  // Load on demand, because CodeMirror and the YAML parser are larger than the rest of the console.
  const loaded = useLoad(() => import('./forms.tsx'), []);
  useLayoutEffect(() => {
    const element = dialog.current;
    element?.showModal();
    // Closing the dialog restores the focus.
    return () => element?.close();
  }, []);
  useEffect(() => () => void setTimeout(restoreLostFocus), []);
  return (
    <dialog ref={dialog} class="editor" aria-label="Editor" onCancel={closeEditor}>
      <Await loaded={loaded} subject="the editor">
        {({ Form }) => <Form {...request} />}
      </Await>
      <Button class="bare" label="Close the editor" onClick={closeEditor}>
        <Icon name="close" />
      </Button>
    </dialog>
  );
}

/** Moves the focus to the main content if the button that opened the editor no longer exists. */
function restoreLostFocus(): void {
  if (document.activeElement === document.body) focusOn('main');
}
