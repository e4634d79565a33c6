import { describeValueShape, escapeInvisible } from '@colonnade/value/json';
import { createMarker, findField, parsePath, setField } from '@colonnade/value/outline';
import { useState } from 'preact/hooks';
import { ApiError, callApi } from '../api/client.ts';
import { useLoad } from '../api/load.ts';
import { saveOutline } from '../api/pillars.ts';
import { useMinionCountSaveLabel } from '../components/confirm.tsx';
import { Await } from '../components/states.tsx';
import { showToast } from '../components/toast.tsx';
import { isSameValue } from '../lib/values.ts';
import {
  describeMove,
  MovedPillarImpactNote,
  type PillarNameAndScope,
  useDeletedNotice,
} from './concurrent-changes.tsx';
import { parseEditorContent, toEditorContent } from './content.ts';
import { getTextDiagnostics } from './diagnostics.ts';
import { DraftForm, dropDraftAndCloseEditor, useDraft } from './draft-form.tsx';
import { findDraft } from './drafts.ts';
import { describeDraft } from './drafts-menu.tsx';
import { ChangeEffects, toPreviewChange } from './effects.tsx';
import { useSecretTypeConfirmation } from './secret-type.tsx';
import type { ReplaceSecretFieldTask } from './task.ts';
import { ValueField } from './value-field.tsx';

/** Replaces one secret field, provided that it has not changed since the user saw it. */
export function ReplaceSecretFieldForm({ task }: { task: ReplaceSecretFieldTask }) {
  const [existingDraft] = useState(findDraft(task));
  const loaded = useLoad(async (signal): Promise<PillarNameAndScope> => {
    if (existingDraft !== undefined) return existingDraft;
    return getFieldLocation(
      await callApi('GET /pillars/:pid', { params: { pid: task.pid }, signal }),
      task.field,
    );
  }, []);
  return (
    <Await loaded={loaded} subject="the pillar">
      {({ name, pillarenv }) => <Form task={task} name={name} pillarenv={pillarenv} />}
    </Await>
  );
}

function getFieldLocation({ name, pillarenv }: PillarNameAndScope, field: string): PillarNameAndScope {
  return { name: field === '' ? name : `${name}:${field}`, pillarenv };
}

function ReplacementEffects({ task: { pid, field, marker } }: { task: ReplaceSecretFieldTask }) {
  const { data: pillar } = useLoad((signal) => callApi('GET /pillars/:pid', { params: { pid }, signal }), []);
  const keys = parsePath(field);
  if (pillar?.outline === undefined || !isSameValue(findField(pillar.outline, keys)?.value, marker))
    return null;
  const value = setField(pillar.outline, keys, createMarker('!secret', 'x'));
  const change = toPreviewChange({ pillar, value, asOutline: { hidden: pillar.hidden ?? false } });
  return <ChangeEffects pillarenv={pillar.pillarenv} changes={[change]} />;
}

function Form({ task, ...initialLocation }: PillarNameAndScope & { task: ReplaceSecretFieldTask }) {
  const { pid, field, marker } = task;
  const [draft, update] = useDraft(task, () => ({
    task,
    ...initialLocation,
    entry: toEditorContent(''),
    hidden: false,
    isSecret: true,
  }));
  const [fieldLocation, setFieldLocation] = useState(initialLocation);
  const move = describeMove(initialLocation, fieldLocation);
  const deletion = useDeletedNotice(pid);
  const parsed = parseEditorContent(draft.entry, true);
  const value = parsed.isEmpty ? undefined : (parsed.value ?? undefined);
  const label = useMinionCountSaveLabel(pid);
  const typeWarning = useSecretTypeConfirmation(
    { pid, clock: 0, is_secret: true },
    value,
    field || undefined,
  );
  const save = async (reason: string) => {
    const pillar = await callApi('GET /pillars/:pid', { params: { pid } });
    const outline = pillar.outline ?? null;
    const keys = parsePath(field);
    if (!isSameValue(findField(outline, keys)?.value, marker))
      throw new ApiError(412, `${pillar.updated_by} changed this field in the meantime`);
    // If the pillar has moved, the user must see its new location before the secret is saved there.
    if (describeMove(fieldLocation, getFieldLocation(pillar, field)) !== '')
      return setFieldLocation(getFieldLocation(pillar, field));
    await saveOutline(pillar, setField(outline, keys, createMarker('!secret', value ?? null)), reason);
    showToast(`${escapeInvisible(field) || 'The value'} was saved: ${describeValueShape(value ?? null)}.`);
    dropDraftAndCloseEditor(task);
  };
  return (
    <DraftForm
      draft={draft}
      update={update}
      title={`Replace ${describeDraft(fieldLocation)}`}
      action={move ? `Save ${describeDraft(fieldLocation)}` : label}
      onSave={
        value !== undefined && typeWarning.isSettled && deletion.notice === undefined
          ? (reason) => save(reason).catch(deletion.onFailure)
          : undefined
      }
      head={
        deletion.notice ??
        (move && (
          <div class="alarm" role="alert">
            <b>Not saved:</b> the pillar was {move}.{' '}
            <MovedPillarImpactNote key={move} pid={pid} pillarenv={fieldLocation.pillarenv} />
          </div>
        ))
      }
      outcome={
        <>
          {typeWarning.notice}
          {value !== undefined && <ReplacementEffects task={task} />}
        </>
      }
    >
      <ValueField
        entry={draft.entry}
        isSecret
        diagnostics={getTextDiagnostics(draft.entry, parsed, true)}
        pillarenv={fieldLocation.pillarenv}
        onChange={(entry) => update({ entry })}
      />
    </DraftForm>
  );
}
