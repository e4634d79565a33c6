import { describeValue, escapeInvisible } from '@colonnade/value/json';
import { findField, markerOf, parsePath, setField } from '@colonnade/value/outline';
import { useState } from 'preact/hooks';
import { ApiError, call } from '../api/client.ts';
import { useLoad } from '../api/load.ts';
import { saveOutline } from '../api/pillars.ts';
import { isSame } from '../lib/values.ts';
import { useSaveLabel } from '../parts/confirm.tsx';
import { Await } from '../parts/states.tsx';
import { announce } from '../parts/toast.tsx';
import { describeMove, type Place, Reach, useGone } from './concurrent-changes.tsx';
import { DraftForm, endDraft, useDraft } from './draft-form.tsx';
import { findDraft } from './drafts.ts';
import { readEntry, toEntry } from './entry.ts';
import { remarkOnText } from './remarks.ts';
import { useSecretType } from './secret-type.tsx';
import type { FieldTask } from './task.ts';
import { ValueField } from './value-field.tsx';
import { describeDraft } from './waiting.tsx';

/** Replaces one secret field, provided that it has not changed since the user saw it. */
export function FieldForm({ task }: { task: FieldTask }) {
  const [existingDraft] = useState(findDraft(task));
  const loaded = useLoad(async (signal): Promise<Place> => {
    if (existingDraft !== undefined) return existingDraft;
    return getFieldLocation(
      await call('GET /pillars/:pid', { params: { pid: task.pid }, signal }),
      task.field,
    );
  }, []);
  return (
    <Await loaded={loaded} what="the pillar">
      {({ name, pillarenv }) => <Form task={task} name={name} pillarenv={pillarenv} />}
    </Await>
  );
}

function getFieldLocation({ name, pillarenv }: Place, field: string): Place {
  return { name: field === '' ? name : `${name}:${field}`, pillarenv };
}

function Form({ task, ...initialLocation }: Place & { task: FieldTask }) {
  const { pid, field, marker } = task;
  const [draft, update] = useDraft(task, () => ({
    task,
    ...initialLocation,
    entry: toEntry(''),
    hidden: false,
    isSecret: true,
  }));
  const [fieldLocation, setFieldLocation] = useState(initialLocation);
  const move = describeMove(initialLocation, fieldLocation);
  const deletion = useGone(pid);
  const parsed = readEntry(draft.entry, true);
  const value = parsed.isEmpty ? undefined : (parsed.value ?? undefined);
  const label = useSaveLabel(pid);
  const typeWarning = useSecretType({ pid, clock: 0, is_secret: true }, value, field || undefined);
  const save = async (reason: string) => {
    const pillar = await call('GET /pillars/:pid', { params: { pid } });
    const [outline, keys] = [pillar.outline ?? null, parsePath(field)];
    if (!isSame(findField(outline, keys)?.value, marker))
      throw new ApiError(412, `${pillar.updated_by} changed this field in the meantime`);
    // If the pillar has moved, the user must see its new location before the secret is saved there.
    if (describeMove(fieldLocation, getFieldLocation(pillar, field)) !== '')
      return setFieldLocation(getFieldLocation(pillar, field));
    await saveOutline(pillar, setField(outline, keys, markerOf('!secret', value ?? null)), reason);
    announce(`${escapeInvisible(field) || 'The value'} was saved: ${describeValue(value ?? null)}.`);
    endDraft(task);
  };
  return (
    <DraftForm
      draft={draft}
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
            <Reach key={move} pid={pid} pillarenv={fieldLocation.pillarenv} />
          </div>
        ))
      }
      outcome={typeWarning.notice}
    >
      <ValueField
        entry={draft.entry}
        isSecret
        remarks={remarkOnText(draft.entry, parsed, true)}
        pillarenv={fieldLocation.pillarenv}
        onChange={(entry) => update({ entry })}
      />
    </DraftForm>
  );
}
