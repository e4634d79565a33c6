import { formatPillarName } from '@colonnade/api-client/lookups';
import { pluralize } from '@colonnade/contracts/plural';
import { escapeInvisible, formatName } from '@colonnade/value/json';
import type { ComponentChildren } from 'preact';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import {
  ENCRYPTION_ADVICE,
  type WritePrompt,
  type WritePromptAnswer,
  type WriteTarget,
  writePrompts,
} from '../api/write.ts';
import { ConfirmForm } from '../components/confirm.tsx';
import { Button } from '../components/controls.tsx';
import { buildReasonField, useDialogReason } from '../components/reason.tsx';
import { describeScope } from '../lib/scopes.ts';

/**
 * Asks the user how a write should proceed. The form that started the write stays open behind the dialog, with its
 * draft.
 */
export function WritePromptDialog() {
  const [prompt] = writePrompts.value;
  // Cancel pending writes, so that the next user of this tab does not inherit them.
  useEffect(
    () => () => {
      for (const { settle } of writePrompts.value) settle();
      writePrompts.value = [];
    },
    [],
  );
  if (prompt === undefined) return null;
  if (prompt.likelySecrets !== undefined)
    return (
      <OverrideDialog
        key={prompt}
        prompt={prompt}
        title="This looks like a secret"
        claim="It is not a secret"
        action="Save it readable"
      >
        <p class="alarm">{prompt.likelySecrets}.</p>
        <p>{ENCRYPTION_ADVICE}. Cancel takes you back to your draft.</p>
      </OverrideDialog>
    );
  if (prompt.brokenLookups !== undefined)
    return (
      <OverrideDialog
        key={prompt}
        prompt={prompt}
        title="Minions use this secret"
        claim="They no longer need it"
        action="Save anyway"
      >
        <p class="alarm">{escapeInvisible(prompt.brokenLookups)}.</p>
        <p>A minion whose lookup fails can’t run states.</p>
      </OverrideDialog>
    );
  return <Dialog key={prompt} prompt={prompt} />;
}

type OverrideProps = Record<'title' | 'claim' | 'action', string> & {
  prompt: WritePrompt;
  children: ComponentChildren;
};

/** Overriding a refusal takes a checkbox, so that pressing Enter once too often doesn't do it. */
function OverrideDialog({ prompt, title, claim, action, children }: OverrideProps) {
  const dialog = useRef<HTMLDialogElement>(null);
  const [isClaimed, setIsClaimed] = useState(false);
  useLayoutEffect(() => dialog.current?.showModal(), []);
  const finish = (answer?: WritePromptAnswer) => {
    dialog.current?.close();
    writePrompts.value = writePrompts.value.filter((other) => other !== prompt);
    prompt.settle(answer);
  };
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
        onConfirm={isClaimed ? async () => finish({ mode: 'write', reason: prompt.reason }) : undefined}
        asksReason={false}
        onCancel={() => finish()}
      >
        <div id="asked">{children}</div>
        <label class="check">
          <input type="checkbox" checked={isClaimed} onChange={() => setIsClaimed(!isClaimed)} />
          {claim}
        </label>
      </ConfirmForm>
    </dialog>
  );
}

function Dialog({ prompt }: { prompt: WritePrompt }) {
  const { target, repository, held, schemaViolation } = prompt;
  const dialog = useRef<HTMLDialogElement>(null);
  const { reason, field } = buildReasonField('Reason', useDialogReason(prompt.reason));
  useLayoutEffect(() => dialog.current?.showModal(), []);
  const finish = (mode?: WritePromptAnswer['mode']) => {
    // Closing the dialog restores the focus.
    dialog.current?.close();
    writePrompts.value = writePrompts.value.filter((other) => other !== prompt);
    prompt.settle(mode && reason ? { mode, reason } : undefined);
  };
  const { title, action, mode } = getPrimaryAction(prompt);
  const emergencyButton = held?.canOverride && (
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
        onConfirm={reason ? async () => finish(mode) : undefined}
        asksReason={false}
        onCancel={() => finish()}
        otherButton={emergencyButton}
      >
        <div id="asked">
          <p>
            Your change to <TargetName {...target} /> is not saved yet.
          </p>
          {repository && (
            <p>
              The repository {repository} manages this scope in git. Your change will not be reverted, and{' '}
              <code>colonnade pull</code> brings it into the files.
            </p>
          )}
          {held && <p>If you propose it, it can be applied once it has enough approvals.</p>}
          {schemaViolation && <p class="alarm">{escapeInvisible(schemaViolation)}.</p>}
          {(emergencyButton || schemaViolation) && (
            <p>Emergency saves it immediately and raises an alert until an approver acknowledges it.</p>
          )}
        </div>
        {field}
      </ConfirmForm>
    </dialog>
  );
}

/** Returns the dialog's title, the label of its main button, and what that button does. */
function getPrimaryAction({ repository, held, schemaViolation }: WritePrompt): {
  title: string;
  action: string;
  mode: WritePromptAnswer['mode'];
} {
  if (schemaViolation !== undefined)
    return { title: 'Refused by a schema', action: 'Emergency', mode: 'emergency' };
  if (held === undefined)
    return { title: `Owned by the repository ${repository}`, action: 'Save', mode: 'write' };
  const title = `Held by the ${pluralize(held.protections.length, 'protection')} ${held.protections.join(', ')}`;
  return { title, action: 'Propose', mode: 'propose' };
}

function TargetName({ pillarenv, name, what }: WriteTarget) {
  if (what !== undefined) return <b>{what}</b>;
  return (
    <>
      <b>{name === undefined ? 'the pillars' : formatPillarName(name)}</b> for{' '}
      <b>{formatName(describeScope(pillarenv).name)}</b>
    </>
  );
}
