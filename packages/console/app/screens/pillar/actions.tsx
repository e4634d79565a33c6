import { listMarkers } from '@colonnade/value/outline';
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { hasPermissionOn } from '../../api/permissions.ts';
import type { PillarVersionView } from '../../api/pillars.ts';
import { Button } from '../../components/controls.tsx';
import { PillarEditor } from '../../components/editor.tsx';
import { canRestore, RestoreForm } from '../../components/restore-form.tsx';
import { focusOn } from '../../lib/keyboard.ts';
import { toPolicyDefinitionSummary } from '../../lib/policies.ts';
import { setQuery } from '../../lib/router.ts';
import { Delete, Move, Rename, Seal } from './forms.tsx';

const FORMS = { Rename, Move, Seal, Delete };

type Task = keyof typeof FORMS | 'Change' | 'restore';
type ActionsProps = {
  pid: string;
  current: PillarVersionView;
  selected: PillarVersionView;
  before: PillarVersionView | undefined;
  /** Shown above the buttons while no form is open. */
  children: ComponentChildren;
};

/** The actions that the user may take on the pillar being shown. */
export function Actions({ pid, current, selected, before, children }: ActionsProps) {
  const [task, setTask] = useState<Task>();
  const desired = selected === current ? before : selected;
  const close = (isSaved?: boolean) => {
    setTask(undefined);
    if (isSaved) setQuery({ version: undefined });
    focusOn('.version');
  };
  if (task === 'Change') return <PillarEditor pid={pid} onClose={close} />;
  if (task === 'restore') return <RestoreForm request={{ pid, current, desired }} onClose={close} />;
  if (task !== undefined) {
    const Form = FORMS[task];
    return <Form pillar={{ ...current, pid }} onClose={close} />;
  }
  return (
    <>
      {children}
      {hasPermissionOn('pillar:write', current) && (
        <div class="row">
          {(selected === current ? listAvailableTasks(current) : []).map((action) => (
            <Button
              key={action}
              class={action === 'Change' ? 'main' : undefined}
              onClick={() => setTask(action)}
            >
              {action}
            </Button>
          ))}
          {desired && canRestore(current, desired) && (current.op !== 'move' || selected !== current) && (
            <Button onClick={() => setTask('restore')}>
              {selected !== current
                ? 'Put back this version'
                : current.op === 'delete'
                  ? 'Restore'
                  : 'Put back the previous version'}
            </Button>
          )}
        </div>
      )}
    </>
  );
}

function listAvailableTasks(pillar: PillarVersionView): Task[] {
  if (pillar.op === 'delete') return [];
  // Moving or renaming a secret could expose it to people who could not read it before.
  const hasSecret =
    pillar.outline === undefined
      ? pillar.is_secret
      : listMarkers(pillar.outline).some(({ tag }) => tag === '!sealed' || tag === '!generate');
  const canRelocate = !hasSecret || hasPermissionOn('secret:reveal', pillar);
  const belongsToTask = pillar.tgt_type === 'task' || pillar.tgt_type === 'task_tpl';
  const isSealable =
    !pillar.is_secret &&
    pillar.name !== 'colonnade_merge' &&
    toPolicyDefinitionSummary(pillar.name, pillar) === undefined;
  return [
    'Change',
    ...(canRelocate && !belongsToTask ? (['Rename', 'Move'] as const) : []),
    ...(isSealable ? (['Seal'] as const) : []),
    'Delete',
  ];
}
