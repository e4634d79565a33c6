// The entry point of the editor code that is loaded on demand.
import { ChangeForm } from './change-form.tsx';
import { CreateForm } from './create-form.tsx';
import { FieldForm } from './field-form.tsx';
import type { EditorRequest } from './task.ts';

export function Form({ task, minion }: EditorRequest) {
  if (task.kind === 'create') return <CreateForm task={task} minion={minion} />;
  return task.kind === 'change' ? <ChangeForm task={task} minion={minion} /> : <FieldForm task={task} />;
}
