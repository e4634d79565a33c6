import { formatPillarName, isLookupPillar } from '@colonnade/api-client/lookups';
import type { PillarView } from '@colonnade/contracts';
import { describeValueShape, type Value } from '@colonnade/value/json';
import {
  markScalarsSecret,
  outlineToValue,
  stripGeneratedState,
  valueToOutline,
} from '@colonnade/value/outline';
import { useEffect, useMemo, useState } from 'preact/hooks';
import { callApi, isApiErrorWithStatus } from '../api/client.ts';
import { useLoad } from '../api/load.ts';
import { restorePillar } from '../api/pillars.ts';
import { useMinionCountSaveLabel } from '../components/confirm.tsx';
import { Button } from '../components/controls.tsx';
import { Await } from '../components/states.tsx';
import { showToast } from '../components/toast.tsx';
import { ValueDiff } from '../components/value-diff.tsx';
import { formatAgo } from '../lib/format.ts';
import { isSameValue, isWholeSecret } from '../lib/values.ts';
import { Checkbox } from './choices.tsx';
import { describeMove, MovedPillarImpactNote, useDeletedNotice } from './concurrent-changes.tsx';
import { describeMergeConflicts } from './conflicts.ts';
import { parseEditorContent, toEditorContent } from './content.ts';
import {
  findMissingSecrets,
  findSecretsBecomingPlain,
  getLostSecretWarnings,
  getTextDiagnostics,
  hasNewSecret,
  hasSecretFields,
} from './diagnostics.ts';
import {
  DraftForm,
  dropDraftAndCloseEditor,
  HidePillarCheckbox,
  MarkerHint,
  toDiffSide,
  useDraft,
  usePlaintextSecretWarning,
} from './draft-form.tsx';
import { type Draft, findDraft, markDraftsAsSecret } from './drafts.ts';
import { describeDraft } from './drafts-menu.tsx';
import { ChangeEffects, toPreviewChange } from './effects.tsx';
import { mergeThreeWay, type ThreeWayMergeResult } from './field-merge.ts';
import { saveChange, type UnsavedPillarChange } from './save.ts';
import { useSecretTypeConfirmation } from './secret-type.tsx';
import { closeEditor, type EditorRequest, type EditPillarTask } from './task.ts';
import { ValueField } from './value-field.tsx';

type Content = { outline: Value; hidden: boolean };

/** Edits a pillar's value and shows the diff as the user types. It never overwrites a version that it has not shown. */
export function EditPillarForm({ task, minion }: EditorRequest<EditPillarTask>) {
  const loaded = useLoad(async (signal) => {
    const pillar = await callApi('GET /pillars/:pid', { params: { pid: task.pid }, signal });
    if (isWholeSecret(pillar)) markDraftsAsSecret(pillar.name);
    return pillar;
  }, []);
  // A draft must stay accessible even if its pillar was deleted or pillar-api is down.
  const data = loaded.data ?? (loaded.error && findDraft(task)?.base);
  return (
    <Await loaded={data ? { ...loaded, data, error: undefined } : loaded} subject="the pillar">
      {(initialPillar) => (
        <Form
          task={task}
          minion={minion}
          initialPillar={initialPillar}
          isDeleted={isApiErrorWithStatus(loaded.error, 404)}
        />
      )}
    </Await>
  );
}

function Form({
  task,
  minion,
  initialPillar,
  isDeleted,
}: EditorRequest<EditPillarTask> & { initialPillar: PillarView; isDeleted: boolean }) {
  const [pillar, setPillar] = useState(initialPillar);
  const [draft, update] = useDraft(task, () => createDraft(task, initialPillar));
  const [overwrites, setOverwrites] = useState(false);
  // The user asked to see a change that was made while they typed.
  useEffect(() => {
    if (initialPillar.clock <= pillar.clock) return;
    setPillar(initialPillar);
    setOverwrites(false);
  }, [initialPillar]);
  const deletion = useDeletedNotice(task.pid, isDeleted);
  const { entry, base = initialPillar } = draft;
  const isSecret = isWholeSecret(base);
  const isLookup = isLookupPillar(pillar);
  const stored = getContent(pillar);
  const parsed = useMemo(() => parseEditorContent(entry, isSecret, isLookup), [entry, isLookup]);
  const hasValue = parsed.value !== undefined && !(isSecret && parsed.isEmpty);
  const mine = hasValue ? { outline: parsed.value ?? null, hidden: draft.hidden } : undefined;
  const hasConflict = pillar.clock !== base.clock;
  const hasSecrecyChanged = isWholeSecret(pillar) !== isSecret;
  const move = describeMove(base, pillar);
  // Two secrets cannot be compared.
  const hasTheirValue =
    hasConflict && (isSecret || hasSecrecyChanged || !isSameContent(getContent(base), stored));
  const combined =
    hasTheirValue && mine && !isSecret ? mergeContent(getContent(base), mine, stored) : undefined;
  const conflicts = combined?.conflicts ?? [];
  const keepsNothing = combined && mine && conflicts.length > 0 && isSameContent(combined, mine);
  const merged = keepsNothing ? undefined : combined;
  const desired = merged && !overwrites ? merged : mine;
  const isChanged =
    desired !== undefined &&
    deletion.notice === undefined &&
    !hasSecrecyChanged &&
    (isSecret || !isSameContent(desired, stored));
  const missingSecrets = draft.asksForSecrets && !isSecret ? findMissingSecrets(parsed.value ?? null) : [];
  const change = isChanged && missingSecrets.length === 0 ? toChange(pillar, desired) : undefined;
  const sealsField = change?.asOutline !== undefined && hasNewSecret(change.value);
  const typeWarning = useSecretTypeConfirmation({ ...pillar, is_secret: isSecret }, change?.value);
  const plaintextWarning = usePlaintextSecretWarning(entry, !isSecret, stored.outline);
  // Text that replaces a secret may be the next secret, whose tag is still to come.
  const mayShowSecret =
    !plaintextWarning.isSettled ||
    (!isLookup && findSecretsBecomingPlain(stored.outline, desired?.outline ?? null).length > 0);
  const label = useMinionCountSaveLabel(pillar.pid);
  const save = async (submittedChange: UnsavedPillarChange, reason: string) => {
    try {
      const { clock } = await saveChange(submittedChange, reason);
      const valueSuffix = isSecret ? `: ${describeValueShape(submittedChange.value)}` : '';
      // Encrypting a field may have purged the previous version, so there is no undo.
      const undo = sealsField ? undefined : () => restorePillar(pillar, clock, pillar.clock);
      showToast(`${formatPillarName(pillar.name)} was saved${valueSuffix}.`, undo);
      dropDraftAndCloseEditor(task);
    } catch (error) {
      if (!isApiErrorWithStatus(error, 412)) throw error;
      setPillar(await callApi('GET /pillars/:pid', { params: { pid: pillar.pid } }));
      setOverwrites(false);
    }
  };
  const showPreview = () => {
    if (change === undefined || minion === undefined) return;
    update({ preview: { minion, change } });
    closeEditor();
  };
  const offersPreview = minion !== undefined && !isSecret && !isLookup;
  const keepAction = conflicts.length > 0 ? 'Keep their other changes' : 'Keep both';
  const conflictAction = merged && !overwrites ? keepAction : 'Overwrite with mine';
  return (
    <DraftForm
      draft={draft}
      update={update}
      title={`Change ${describeDraft(pillar)}`}
      action={hasTheirValue ? conflictAction : move ? `Save ${describeDraft(pillar)}` : label}
      onSave={
        change && typeWarning.isSettled && plaintextWarning.isSettled
          ? (reason) => save(change, reason).catch(deletion.onFailure)
          : undefined
      }
      otherButton={
        offersPreview && (
          <Button disabled={!change || sealsField || !plaintextWarning.isSettled} onClick={showPreview}>
            Preview
          </Button>
        )
      }
      head={
        deletion.notice ??
        (hasConflict && (
          <div class="alarm" role="alert">
            <b>Not saved:</b> {describeConflict(pillar, move, hasTheirValue)}{' '}
            {move && (
              <MovedPillarImpactNote key={pillar.clock} pid={pillar.pid} pillarenv={pillar.pillarenv} />
            )}
            {hasSecrecyChanged &&
              'The pillar was changed to or from a secret, so discard this draft and start again.'}
            {describeMergeConflicts(pillar.name, conflicts)}
            {merged &&
              (conflicts.length > 0
                ? ' Their other changes can be kept.'
                : 'You changed different fields, so both changes can be kept.')}
            {merged && (
              <Checkbox isChecked={overwrites} onChange={setOverwrites}>
                Drop their change
              </Checkbox>
            )}
          </div>
        ))
      }
      outcome={
        <>
          {typeWarning.notice}
          {plaintextWarning.notice}
          {isChanged && !isSecret && <h4>{hasTheirValue ? 'Changes to their value' : 'Changes'}</h4>}
          {isChanged && !isSecret && <ValueDiff before={toDiffSide(stored)} after={toDiffSide(desired)} />}
          {change && !mayShowSecret && (
            <ChangeEffects pillarenv={pillar.pillarenv} changes={[toPreviewChange(change)]} />
          )}
          {offersPreview && sealsField && <p class="faint">A draft with a new secret has no preview.</p>}
          {!isSecret && <MarkerHint draft={draft} />}
          {isLookup && <p>This is a lookup secret, so every value that you type is encrypted.</p>}
          {!isSecret && !isLookup && <HidePillarCheckbox draft={draft} update={update} />}
        </>
      }
    >
      <ValueField
        entry={entry}
        isSecret={isSecret}
        diagnostics={[
          ...getTextDiagnostics(entry, parsed, isSecret),
          ...missingSecrets,
          ...(isChanged && !isSecret
            ? getLostSecretWarnings(
                stored.outline,
                isLookup ? markScalarsSecret(desired.outline) : desired.outline,
              )
            : []),
        ]}
        initialValue={getContent(base).outline}
        pillarenv={pillar.pillarenv}
        minion={minion}
        onChange={(newEntry) => update({ entry: newEntry })}
      />
    </DraftForm>
  );
}

function describeConflict(pillar: PillarView, move: string, hasTheirValue: boolean): string {
  const author = pillar.updated_by;
  const timeAgo = formatAgo(pillar.updated_at);
  if (move === '')
    return hasTheirValue
      ? `${author} saved a different value ${timeAgo}.`
      : `${author} saved it ${timeAgo}, with the same value that you started from.`;
  const valueNote = isWholeSecret(pillar) ? ' Its value may have changed too.' : ' Its value changed too.';
  // Say "last changed" rather than "moved", because someone else may have edited the pillar after the move.
  return `the pillar was ${move}.${hasTheirValue ? valueNote : ''} ${author} last changed it ${timeAgo}.`;
}

function createDraft(task: EditPillarTask, pillar: PillarView): Draft {
  const { outline, hidden } = getContent(pillar);
  const { name, pillarenv } = pillar;
  // Anything typed into a pillar with secret fields could be a new secret.
  const isSecret = isWholeSecret(pillar) || isLookupPillar(pillar) || hasSecretFields(outline);
  const entry = toEditorContent(isWholeSecret(pillar) ? '' : outline);
  return { task, name, pillarenv, entry, hidden, isSecret, base: pillar };
}

function getContent({ outline, value, hidden = false }: PillarView): Content {
  return { outline: outline === undefined ? valueToOutline(value) : stripGeneratedState(outline), hidden };
}

/** Like `mergeThreeWay`, but also merges the `hidden` flag. */
function mergeContent(
  base: Content,
  mine: Content,
  theirs: Content,
): (Content & ThreeWayMergeResult) | undefined {
  const combined = mergeThreeWay(base.outline, mine.outline, theirs.outline);
  return combined && { ...combined, hidden: mine.hidden === base.hidden ? theirs.hidden : mine.hidden };
}

function isSameContent(a: Content, b: Content): boolean {
  return isSameValue(a.outline, b.outline) && a.hidden === b.hidden;
}

/** A plain pillar that stays plain is saved as a value, because tasks and policy definitions also accept that form. */
function toChange(pillar: PillarView, { outline, hidden }: Content): UnsavedPillarChange {
  if (isWholeSecret(pillar)) return { pillar, value: outline };
  const value = pillar.outline === undefined && !hidden ? outlineToValue(outline) : undefined;
  return value === undefined ? { pillar, value: outline, asOutline: { hidden } } : { pillar, value };
}
