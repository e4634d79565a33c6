// The entry point of the editor code that is loaded on demand.

import { CreatePillarForm } from './create-pillar-form.tsx';
import { EditPillarForm } from './edit-pillar-form.tsx';
import { ReplaceSecretFieldForm } from './secret-field-form.tsx';
import type { EditorRequest } from './task.ts';

export { draftProposedPillar } from './propose-again.ts';

export function Form({ task, minion }: EditorRequest) {
  if (task.kind === 'create') return <CreatePillarForm task={task} minion={minion} />;
  return task.kind === 'change' ? (
    <EditPillarForm task={task} minion={minion} />
  ) : (
    <ReplaceSecretFieldForm task={task} />
  );
}
