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
  const [waiting] = useState(findDraft(task));
  const loaded = useLoad(async (signal): Promise<Place> => {
    if (waiting !== undefined) return waiting;
    return placeOf(await call('GET /pillars/:pid', { params: { pid: task.pid }, signal }), task.field);
  }, []);
  return (
    <Await loaded={loaded} what="the pillar">
      {({ name, pillarenv }) => <Form task={task} name={name} pillarenv={pillarenv} />}
    </Await>
  );
}

function placeOf({ name, pillarenv }: Place, field: string): Place {
  return { name: field === '' ? name : `${name}:${field}`, pillarenv };
}

function Form({ task, ...opened }: Place & { task: FieldTask }) {
  const { pid, field, marker } = task;
  const [draft, update] = useDraft(task, () => ({
    task,
    ...opened,
    entry: toEntry(''),
    hidden: false,
    isSecret: true,
  }));
  const [place, setPlace] = useState(opened);
  const move = describeMove(opened, place);
  const gone = useGone(pid);
  const reading = readEntry(draft.entry, true);
  const value = reading.isEmpty ? undefined : (reading.value ?? undefined);
  const label = useSaveLabel(pid);
  const type = useSecretType({ pid, clock: 0, is_secret: true }, value, field || undefined);
  const save = async (reason: string) => {
    const pillar = await call('GET /pillars/:pid', { params: { pid } });
    const [outline, keys] = [pillar.outline ?? null, parsePath(field)];
    if (!isSame(findField(outline, keys)?.value, marker))
      throw new ApiError(412, `${pillar.updated_by} changed this field in the meantime`);
    // If the pillar has moved, the user must see its new location before the secret is saved there.
    if (describeMove(place, placeOf(pillar, field)) !== '') return setPlace(placeOf(pillar, field));
    await saveOutline(pillar, setField(outline, keys, markerOf('!secret', value ?? null)), reason);
    announce(`${escapeInvisible(field) || 'The value'} was saved: ${describeValue(value ?? null)}.`);
    endDraft(task);
  };
  return (
    <DraftForm
      draft={draft}
      title={`Replace ${describeDraft(place)}`}
      action={move ? `Save ${describeDraft(place)}` : label}
      onSave={
        value !== undefined && type.isSettled && gone.notice === undefined
          ? (reason) => save(reason).catch(gone.onFailure)
          : undefined
      }
      head={
        gone.notice ??
        (move && (
          <div class="alarm" role="alert">
            <b>Not saved:</b> the pillar was {move}.{' '}
            <Reach key={move} pid={pid} pillarenv={place.pillarenv} />
          </div>
        ))
      }
      outcome={type.notice}
    >
      <ValueField
        entry={draft.entry}
        isSecret
        remarks={remarkOnText(draft.entry, reading, true)}
        pillarenv={place.pillarenv}
        onChange={(entry) => update({ entry })}
      />
    </DraftForm>
  );
}
