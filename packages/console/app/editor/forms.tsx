// The entry point of the editor code that is loaded on demand.
import { EditPillarForm } from './change-form.tsx';
import { CreatePillarForm } from './create-form.tsx';
import { ReplaceSecretFieldForm } from './field-form.tsx';
import type { EditorRequest } from './task.ts';

export function Form({ task, minion }: EditorRequest) {
  if (task.kind === 'create') return <CreatePillarForm task={task} minion={minion} />;
  return task.kind === 'change' ? (
    <EditPillarForm task={task} minion={minion} />
  ) : (
    <ReplaceSecretFieldForm task={task} />
  );
}
