import { pluralize } from '@colonnade/contracts/words';
import { escapeInvisible, formatName } from '@colonnade/value/json';
import { useEffect, useLayoutEffect, useRef } from 'preact/hooks';
import { type WriteDecision, type WritePrompt, type WriteTarget, writePrompts } from '../api/write.ts';
import { describeScope } from '../lib/scopes.ts';
import { ConfirmForm } from '../parts/confirm.tsx';
import { Button } from '../parts/controls.tsx';
import { useReason } from '../parts/reason.tsx';

/**
 * Asks the user how a write should proceed. The form that started the write stays open behind the dialog, with its
 * draft.
 */
export function WriteDialog() {
  const [prompt] = writePrompts.value;
  // Cancel pending writes, so that the next user of this tab does not inherit them.
  useEffect(
    () => () => {
      for (const { settle } of writePrompts.value) settle();
      writePrompts.value = [];
    },
    [],
  );
  return prompt ? <Dialog key={prompt} question={prompt} /> : null;
}

function Dialog({ question }: { question: WritePrompt }) {
  const { subject, repository, held, misfit } = question;
  const dialog = useRef<HTMLDialogElement>(null);
  const { reason, field } = useReason('Reason', question.reason);
  useLayoutEffect(() => dialog.current?.showModal(), []);
  const finish = (mode?: WriteDecision['way']) => {
    // Closing the dialog restores the focus.
    dialog.current?.close();
    writePrompts.value = writePrompts.value.filter((other) => other !== question);
    question.settle(mode && reason ? { way: mode, reason } : undefined);
  };
  const { title, action, way } = getPrimaryAction(question);
  const emergencyButton = held?.mayOverride && (
    <Button class="urgent" disabled={!reason} onClick={() => finish('emergency')}>
      Emergency
    </Button>
  );
  return (
    <dialog
      ref={dialog}
      class="question"
      aria-label={title}
      aria-describedby="asked"
      onCancel={() => finish()}
    >
      <ConfirmForm
        title={title}
        action={action}
        onConfirm={reason ? async () => finish(way) : undefined}
        asksReason={false}
        onCancel={() => finish()}
        otherButton={emergencyButton}
      >
        <div id="asked">
          <p>
            Your change to <TargetName {...subject} /> is not saved yet.
          </p>
          {repository && (
            <p>
              The repository {repository} manages this scope in git. Your change will not be reverted, and{' '}
              <code>colonnade pull</code> brings it into the files.
            </p>
          )}
          {held && <p>If you propose it, it can be applied once it has enough approvals.</p>}
          {misfit && <p class="alarm">{escapeInvisible(misfit)}.</p>}
          {(emergencyButton || misfit) && (
            <p>Emergency saves it immediately and raises an alert until an approver acknowledges it.</p>
          )}
        </div>
        {field}
      </ConfirmForm>
    </dialog>
  );
}

/** Returns the dialog's title, the label of its main button, and what that button does. */
function getPrimaryAction({ repository, held, misfit }: WritePrompt): {
  title: string;
  action: string;
  way: WriteDecision['way'];
} {
  if (misfit !== undefined) return { title: 'Refused by a schema', action: 'Emergency', way: 'emergency' };
  if (held === undefined)
    return { title: `Owned by the repository ${repository}`, action: 'Save', way: 'write' };
  const title = `Held by the ${pluralize(held.protections.length, 'protection')} ${held.protections.join(', ')}`;
  return { title, action: 'Propose', way: 'propose' };
}

function TargetName({ pillarenv, name, what }: WriteTarget) {
  if (what !== undefined) return <b>{what}</b>;
  return (
    <>
      <b>{name === undefined ? 'the pillars' : formatName(name)}</b> for{' '}
      <b>{formatName(describeScope(pillarenv).name)}</b>
    </>
  );
}
