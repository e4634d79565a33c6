import type { PillarView } from '@colonnade/contracts';
import { describeValue, showName, type Value } from '@colonnade/value/json';
import { outlineOf, plainOf, withoutState } from '@colonnade/value/outline';
import { useMemo, useState } from 'preact/hooks';
import { call, hasStatus } from '../api/client.ts';
import { useLoad } from '../api/load.ts';
import { restore } from '../api/pillars.ts';
import { formatAgo } from '../lib/format.ts';
import { isSame, isWholeSecret } from '../lib/values.ts';
import { useSaveLabel } from '../parts/confirm.tsx';
import { Button } from '../parts/controls.tsx';
import { Difference } from '../parts/difference.tsx';
import { Await } from '../parts/states.tsx';
import { announce } from '../parts/toast.tsx';
import { type Combined, keepBoth } from './by-field.ts';
import { Check } from './choices.tsx';
import { describeClashes } from './clashes.ts';
import { describeMove, Reach, useGone } from './concurrent-changes.tsx';
import {
  DraftForm,
  endDraft,
  HiddenCheck,
  MarkerHint,
  toHolder,
  useDraft,
  useReadableSecret,
} from './draft-form.tsx';
import { type Draft, findDraft, keepInMemory } from './drafts.ts';
import { readEntry, toEntry } from './entry.ts';
import { hasNewSecret, hasSecretFields, remarkOnChange, remarkOnText } from './remarks.ts';
import { type Change, saveChange } from './save.ts';
import { useSecretType } from './secret-type.tsx';
import { type ChangeTask, closeEditor, type Opening } from './task.ts';
import { ValueField } from './value-field.tsx';
import { describeDraft } from './waiting.tsx';

type Content = { outline: Value; hidden: boolean };

/** Edits a pillar's value and shows the diff as the user types. It never overwrites a version that it has not shown. */
export function ChangeForm({ task, minion }: Opening<ChangeTask>) {
  const loaded = useLoad(async (signal) => {
    const pillar = await call('GET /pillars/:pid', { params: { pid: task.pid }, signal });
    if (isWholeSecret(pillar)) keepInMemory(pillar.name);
    return pillar;
  }, []);
  // A draft must stay accessible even if its pillar was deleted or pillar-api is down.
  const data = loaded.data ?? (loaded.error && findDraft(task)?.base);
  return (
    <Await loaded={data ? { ...loaded, data, error: undefined } : loaded} what="the pillar">
      {(opened) => <Form task={task} minion={minion} opened={opened} isGone={hasStatus(loaded.error, 404)} />}
    </Await>
  );
}

function Form({
  task,
  minion,
  opened,
  isGone,
}: Opening<ChangeTask> & { opened: PillarView; isGone: boolean }) {
  const [pillar, setPillar] = useState(opened);
  const [draft, update] = useDraft(task, () => beginDraft(task, opened));
  const [overwrites, setOverwrites] = useState(false);
  const gone = useGone(task.pid, isGone);
  const { entry, base = opened } = draft;
  const isSecret = isWholeSecret(base);
  const stored = contentOf(pillar);
  const reading = useMemo(() => readEntry(entry, isSecret), [entry]);
  const isGiven = reading.value !== undefined && !(isSecret && reading.isEmpty);
  const mine = isGiven ? { outline: reading.value ?? null, hidden: draft.hidden } : undefined;
  const hasConflict = pillar.clock !== base.clock;
  const isResealed = isWholeSecret(pillar) !== isSecret;
  const move = describeMove(base, pillar);
  // Two secrets cannot be compared.
  const hasTheirValue = hasConflict && (isSecret || isResealed || !isSameContent(contentOf(base), stored));
  const combined = hasTheirValue && mine && !isSecret ? combine(contentOf(base), mine, stored) : undefined;
  const clashes = combined?.clashes ?? [];
  const keepsNothing = combined && mine && clashes.length > 0 && isSameContent(combined, mine);
  const both = keepsNothing ? undefined : combined;
  const wanted = both && !overwrites ? both : mine;
  const isChanged =
    wanted !== undefined &&
    gone.notice === undefined &&
    !isResealed &&
    (isSecret || !isSameContent(wanted, stored));
  const change = isChanged ? toChange(pillar, wanted) : undefined;
  const sealsField = change?.asOutline !== undefined && hasNewSecret(change.value);
  const type = useSecretType({ ...pillar, is_secret: isSecret }, change?.value);
  const readable = useReadableSecret(entry, !isSecret, stored.outline);
  const label = useSaveLabel(pillar.pid);
  const save = async (sent: Change, reason: string) => {
    try {
      const { clock } = await saveChange(sent, reason);
      const what = isSecret ? `: ${describeValue(sent.value)}` : '';
      // Encrypting a field may have purged the previous version, so there is no undo.
      const undo = sealsField ? undefined : () => restore(pillar, clock, pillar.clock);
      announce(`${showName(pillar.name)} was saved${what}.`, undo);
      endDraft(task);
    } catch (thrown) {
      if (!hasStatus(thrown, 412)) throw thrown;
      setPillar(await call('GET /pillars/:pid', { params: { pid: pillar.pid } }));
      setOverwrites(false);
    }
  };
  const showPreview = () => {
    if (change === undefined || minion === undefined) return;
    update({ preview: { minion, change } });
    closeEditor();
  };
  const offersPreview = minion !== undefined && !isSecret;
  const keepAction = clashes.length > 0 ? 'Keep their other changes' : 'Keep both';
  const conflictAction = both && !overwrites ? keepAction : 'Overwrite with mine';
  return (
    <DraftForm
      draft={draft}
      title={`Change ${describeDraft(pillar)}`}
      action={hasTheirValue ? conflictAction : move ? `Save ${describeDraft(pillar)}` : label}
      onSave={
        change && type.isSettled && readable.isSettled
          ? (reason) => save(change, reason).catch(gone.onFailure)
          : undefined
      }
      otherButton={
        offersPreview && (
          <Button disabled={!isChanged || sealsField || !readable.isSettled} onClick={showPreview}>
            Preview
          </Button>
        )
      }
      head={
        gone.notice ??
        (hasConflict && (
          <div class="alarm" role="alert">
            <b>Not saved:</b> {describeConflict(pillar, move, hasTheirValue)}{' '}
            {move && <Reach key={pillar.clock} pid={pillar.pid} pillarenv={pillar.pillarenv} />}
            {isResealed &&
              'The pillar was changed to or from a secret, so discard this draft and start again.'}
            {describeClashes(pillar.name, clashes)}
            {both &&
              (clashes.length > 0
                ? ' Their other changes can be kept.'
                : 'You changed different fields, so both changes can be kept.')}
            {both && (
              <Check isOn={overwrites} onChange={setOverwrites}>
                Drop their change
              </Check>
            )}
          </div>
        ))
      }
      outcome={
        <>
          {type.notice}
          {readable.notice}
          {isChanged && !isSecret && <h4>{hasTheirValue ? 'Changes to their value' : 'Changes'}</h4>}
          {isChanged && !isSecret && <Difference before={toHolder(stored)} after={toHolder(wanted)} />}
          {offersPreview && sealsField && <p class="faint">A draft with a new secret has no preview.</p>}
          {!isSecret && <MarkerHint draft={draft} />}
          {!isSecret && <HiddenCheck draft={draft} update={update} />}
        </>
      }
    >
      <ValueField
        entry={entry}
        isSecret={isSecret}
        remarks={[
          ...remarkOnText(entry, reading, isSecret),
          ...(isChanged && !isSecret ? remarkOnChange(stored.outline, wanted.outline) : []),
        ]}
        first={contentOf(base).outline}
        pillarenv={pillar.pillarenv}
        minion={minion}
        onChange={(typed) => update({ entry: typed })}
      />
    </DraftForm>
  );
}

function describeConflict(pillar: PillarView, move: string, hasTheirValue: boolean): string {
  const [who, when] = [pillar.updated_by, formatAgo(pillar.updated_at)];
  if (move === '')
    return hasTheirValue
      ? `${who} saved a different value ${when}.`
      : `${who} saved it ${when}, with the same value that you started from.`;
  const value = isWholeSecret(pillar) ? ' Its value may have changed too.' : ' Its value changed too.';
  // Say "last changed" rather than "moved", because someone else may have edited the pillar after the move.
  return `the pillar was ${move}.${hasTheirValue ? value : ''} ${who} last changed it ${when}.`;
}

function beginDraft(task: ChangeTask, pillar: PillarView): Draft {
  const { outline, hidden } = contentOf(pillar);
  const { name, pillarenv } = pillar;
  // Anything typed into a pillar with secret fields could be a new secret.
  const isSecret = isWholeSecret(pillar) || hasSecretFields(outline);
  const entry = toEntry(isWholeSecret(pillar) ? '' : outline);
  return { task, name, pillarenv, entry, hidden, isSecret, base: pillar };
}

function contentOf({ outline, value, hidden = false }: PillarView): Content {
  return { outline: outline === undefined ? outlineOf(value) : withoutState(outline), hidden };
}

/** Like `keepBoth`, but also merges the `hidden` flag. */
function combine(base: Content, mine: Content, theirs: Content): (Content & Combined) | undefined {
  const combined = keepBoth(base.outline, mine.outline, theirs.outline);
  return combined && { ...combined, hidden: mine.hidden === base.hidden ? theirs.hidden : mine.hidden };
}

function isSameContent(a: Content, b: Content): boolean {
  return isSame(a.outline, b.outline) && a.hidden === b.hidden;
}

/** A plain pillar that stays plain is saved as a value, because tasks and policy definitions also accept that form. */
function toChange(pillar: PillarView, { outline, hidden }: Content): Change {
  if (isWholeSecret(pillar)) return { pillar, value: outline };
  const value = pillar.outline === undefined && !hidden ? plainOf(outline) : undefined;
  return value === undefined ? { pillar, value: outline, asOutline: { hidden } } : { pillar, value };
}
