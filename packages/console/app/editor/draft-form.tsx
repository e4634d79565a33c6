// The draft state and the layout that all editor forms share.
import type { Value } from '@colonnade/value/json';
import { outlineToValue } from '@colonnade/value/outline';
import { findMarkerTags } from '@colonnade/value/yaml';
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { ConfirmForm } from '../components/confirm.tsx';
import { Button } from '../components/controls.tsx';
import { SafeguardList, useSafeguards } from '../components/safeguards.tsx';
import type { ValueHolder } from '../lib/values.ts';
import { Checkbox, useAcknowledgedWarning } from './choices.tsx';
import type { EditorContent } from './content.ts';
import { type Draft, dropDraft, findDraft, mightContainSecret, putDraft } from './drafts.ts';
import { hasSecretTag } from './secret-detection.ts';
import { closeEditor, type EditorTask, editorRequest, getDraftKey } from './task.ts';

export type UpdateDraft = (change: Partial<Draft>) => void;

/** Returns the task's existing draft, or a new one. A draft is kept only while it differs from a new one. */
export function useDraft(task: EditorTask, createDraft: () => Draft): [Draft, UpdateDraft] {
  const [initialDraft] = useState(createDraft);
  const [draft, setDraft] = useState(() => findDraft(task) ?? initialDraft);
  const update: UpdateDraft = (change) => {
    // Drop the preview, or "Save all" would save the text from before this edit.
    const next = { ...draft, preview: undefined, ...change };
    next.isSecret ||= draft.isSecret || hasSecretTag(next.entry.text);
    setDraft(next);
    if (serializeContent(next) === serializeContent(initialDraft)) dropDraft(task);
    else putDraft(next);
  };
  return [draft, update];
}

function serializeContent({ name, entry, hidden, choices, reason = '' }: Draft): string {
  return JSON.stringify([name, entry.text, entry.isCrlf, hidden, choices, reason]);
}

/** Drops a draft that was saved, proposed or discarded, and closes its editor. */
export function dropDraftAndCloseEditor(task: EditorTask): void {
  dropDraft(task);
  // The user may have opened another draft while this one was being saved.
  if (editorRequest.value && getDraftKey(editorRequest.value.task) === getDraftKey(task)) closeEditor();
}

/** Prepares an outline for the diff, as a plain value if it has no markers. */
export function toDiffSide({ outline, hidden }: { outline: Value; hidden: boolean }): ValueHolder {
  const value = outlineToValue(outline);
  return value === undefined ? { outline, hidden } : { value, hidden };
}

type FormProps = {
  draft: Draft;
  update: UpdateDraft;
  title: string;
  action: string;
  /** Undefined if the draft cannot be saved. */
  onSave: ((reason: string) => Promise<void>) | undefined;
  otherButton?: ComponentChildren;
  /** Shown above the field and the outcome. */
  head?: ComponentChildren;
  /** A description of what saving would do. */
  outcome: ComponentChildren;
  children: ComponentChildren;
};

/** Lays out the field and its outcome side by side, above the buttons. */
export function DraftForm({
  draft,
  update,
  title,
  action,
  onSave,
  otherButton,
  head,
  outcome,
  children,
}: FormProps) {
  const hasDraft = findDraft(draft.task) !== undefined;
  const finish = () => dropDraftAndCloseEditor(draft.task);
  const safeguards = useSafeguards(draft.pillarenv);
  const isHeld = Boolean(safeguards.data?.covering.length);
  const buttons = (
    <>
      {otherButton}
      {hasDraft && <Button onClick={finish}>Discard draft</Button>}
    </>
  );
  return (
    <ConfirmForm
      title={title}
      action={action}
      isHeld={isHeld}
      onConfirm={onSave}
      onCancel={closeEditor}
      onProposed={finish}
      hasDraft={hasDraft}
      reasonState={[draft.reason ?? '', (reason) => update({ reason, preview: draft.preview })]}
      otherButton={buttons}
    >
      {head}
      <div class="panes">
        {children}
        {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll it */}
        <section class="outcome" aria-label="Outcome" tabIndex={0}>
          {outcome}
          <SafeguardList loaded={safeguards} pillarenv={draft.pillarenv} name={draft.name} />
          <small class="faint">
            Ctrl-Enter saves. Escape keeps the draft
            {mightContainSecret(draft)
              ? ' until you reload: it may hold a secret, so it stays in memory.'
              : ' in this tab.'}
          </small>
        </section>
      </div>
    </ConfirmForm>
  );
}

export function HidePillarCheckbox({ draft, update }: { draft: Draft; update: UpdateDraft }) {
  return (
    <Checkbox isChecked={draft.hidden} onChange={(hidden) => update({ hidden })}>
      Hidden: minions get it only through references
    </Checkbox>
  );
}

/**
 * Asks for confirmation before a new `!secret` is saved as readable text.
 * @param stored the pillar's current value
 */
export function usePlaintextSecretWarning({ text, syntax }: EditorContent, isPlain: boolean, stored?: Value) {
  const countSegments = (value: Value | undefined) =>
    typeof value === 'string' ? value.split('!secret').length : 1;
  const isNew =
    isPlain &&
    syntax === 'text' &&
    countSegments(text) > countSegments(stored) &&
    findMarkerTags(text).includes('!secret');
  return useAcknowledgedWarning(
    isNew
      ? 'In Text mode, the secret after !secret stays readable. To encrypt it, choose “YAML”.'
      : undefined,
    'Save it as readable text',
  );
}

export function MarkerHint({ draft }: { draft: Draft }) {
  const hints = {
    text: 'For secret fields and references, choose YAML.',
    yaml: 'Type ! for a secret field, a reference or a generated value.',
    json: 'A marker is a mapping, such as {"!secret": "text"} or {"!ref": "db:host"}.',
  };
  return <p class="faint">{hints[draft.entry.syntax]}</p>;
}
