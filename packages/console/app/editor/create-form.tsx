import { describeValue, showName, type Value } from '@colonnade/value/json';
import {
  contentOf,
  mapMarkers,
  markerOf,
  markersIn,
  plainOf,
  showPath,
  withoutState,
} from '@colonnade/value/outline';
import { useMemo } from 'preact/hooks';
import { seesEstate } from '../api/client.ts';
import { useLoad } from '../api/load.ts';
import { mayOn } from '../api/rights.ts';
import { formatCount } from '../lib/format.ts';
import { describeScope } from '../lib/scopes.ts';
import { showFully } from '../lib/values.ts';
import { announce } from '../parts/toast.tsx';
import { changedFields, keptFields, reorderedLists } from './by-field.ts';
import { Choice } from './choices.tsx';
import { type Body, type Creation, create } from './create.ts';
import {
  DraftForm,
  endDraft,
  HiddenCheck,
  MarkerHint,
  toHolder,
  type Update,
  useDraft,
  useReadableSecret,
} from './draft-form.tsx';
import type { Draft } from './drafts.ts';
import { type Entry, type Remark, readEntry, toEntry, writeAs } from './entry.ts';
import { useMerge } from './merge-choice.tsx';
import { RecipeFields, toMarker } from './recipe.tsx';
import { hasSecretFields, remarkOnText, unsealedFields } from './remarks.ts';
import { Result } from './result.tsx';
import { countMinions, minionOf } from './scope.ts';
import { useSecretType } from './secret-type.tsx';
import type { CreateTask, Opening } from './task.ts';
import { ValueField } from './value-field.tsx';
import { describeDraft } from './waiting.tsx';

type Choices = NonNullable<Draft['choices']>;

const SORTS = { plain: 'Plain', secret: 'Secret', generated: 'Generated' };
const PLAIN: Choices = { sort: 'plain', recipe: {} };

/** Creates a pillar: one with a new name, or one that overrides what a scope inherits. */
export function CreateForm({ task: asked, minion: shown }: Opening<CreateTask>) {
  const [draft, update] = useDraft(asked, () => beginDraft(asked));
  // Compare a saved draft with the value it started from, or it would undo changes that others have made since.
  const task = draft.task as CreateTask;
  const { name, pillarenv, entry, hidden, choices = PLAIN } = draft;
  const start = useMemo(() => startOf(task), []);
  const isSecret = choices.sort === 'secret';
  const reading = useMemo(() => readEntry(entry, isSecret), [entry, isSecret]);
  const merge = useMerge(draft, start, update);
  const typed = reading.isEmpty ? undefined : reading.value;
  const written = merge.isOn && typed !== undefined ? changedFields(start, typed, merge.appends) : typed;
  const value = choices.sort === 'generated' ? toMarker(choices.recipe) : written;
  const faults = isSecret ? faultsOfSecret(value, hidden) : missingSecrets(value ?? null);
  const body = value === undefined || faults.length > 0 ? undefined : toBody(value, isSecret, hidden);
  const creation = body && { pillarenv, name, body, merges: merge.isOn };
  const nameFault = findNameFault(draft, task);
  const type = useSecretType({ pid: undefined, clock: 0, is_secret: isSecret }, value);
  const readable = useReadableSecret(entry, choices.sort === 'plain', start);
  const kept = merge.isMerged && typed !== undefined ? keptFields(start, typed, merge.appends) : [];
  const reordered = merge.appends ? reorderedLists(start, typed) : [];
  const isReady =
    name !== '' && nameFault === undefined && merge.isKnown && type.isSettled && readable.isSettled;
  const minion = minionOf(pillarenv) ?? shown;
  const save = async (wanted: Creation, reason: string) => {
    const undo = await create(wanted, reason);
    const what = isSecret ? `: ${describeValue(value ?? null)}` : '';
    announce(`${showName(name)} was created for ${describeScope(pillarenv).name}${what}.`, undo);
    endDraft(task);
  };
  return (
    <DraftForm
      draft={draft}
      title={
        task.name === undefined
          ? `New pillar for ${describeScope(pillarenv).name}`
          : `Set ${describeDraft(draft)}`
      }
      action={useCreateLabel(pillarenv, task.name !== undefined)}
      onSave={creation && isReady ? (reason) => save(creation, reason) : undefined}
      head={
        <>
          <Head draft={draft} task={task} update={update} />
          {nameFault && <p class="alarm">{nameFault}</p>}
        </>
      }
      outcome={
        <>
          {type.notice}
          {readable.notice}
          {merge.notice}
          {creation && minion && task.name !== undefined && choices.sort === 'plain' && seesEstate() && (
            <Result minion={minion} creation={creation} options={merge.options} />
          )}
          {value !== undefined && !isSecret && (
            <>
              <h4>To be saved</h4>
              <p class="big mono block">{showFully(toHolder({ outline: value, hidden }))}</p>
            </>
          )}
          {choices.sort === 'plain' && <MarkerHint draft={draft} />}
          <HiddenCheck draft={draft} update={update} />
        </>
      }
    >
      {choices.sort === 'generated' ? (
        <RecipeFields
          recipe={choices.recipe}
          onChange={(recipe) => update({ choices: { ...choices, recipe } })}
        />
      ) : (
        <ValueField
          entry={entry}
          isSecret={isSecret}
          remarks={[
            ...remarkOnText(entry, reading, isSecret),
            ...faults,
            ...kept.map((path) => ({
              text: `A merge removes nothing, so ${showPath([name, ...path])} keeps what it inherits`,
            })),
            ...reordered.map((path) => ({
              text: `A merge appends, so ${showPath([name, ...path])} keeps its order, and new items come last`,
            })),
            ...unsealedFields(isSecret ? null : (start ?? null), value ?? null).map((path) => ({
              text: `${path} would not be secret here`,
            })),
          ]}
          first={start}
          pillarenv={pillarenv}
          minion={minion}
          takesFocus={task.name !== undefined}
          onChange={(changed) => update({ entry: changed })}
        />
      )}
    </DraftForm>
  );
}

function Head({ draft, task, update }: { draft: Draft; task: CreateTask; update: Update }) {
  const { choices = PLAIN } = draft;
  const chooseSort = (sort: Choices['sort']) =>
    update({
      choices: { ...choices, sort, plain: sort === 'secret' ? draft.entry : undefined },
      entry: entryFor(sort, draft, task),
      isSecret: sort === 'secret',
    });
  return (
    <div class="head">
      {task.name === undefined && (
        <label class="field">
          Name
          <input
            class="mono"
            autocomplete="off"
            autocapitalize="off"
            spellcheck={false}
            value={draft.name}
            onInput={({ currentTarget }) => update({ name: currentTarget.value })}
          />
        </label>
      )}
      {task.scopes !== undefined && task.scopes.length > 1 && (
        <label class="field">
          Scope
          <select
            value={draft.pillarenv}
            onChange={({ currentTarget }) => update({ pillarenv: currentTarget.value })}
          >
            {task.scopes.map((scope) => (
              <option key={scope} value={scope}>
                {describeScope(scope).name}
              </option>
            ))}
          </select>
        </label>
      )}
      <Choice label="Kind" options={SORTS} chosen={choices.sort} onChoose={chooseSort} />
    </div>
  );
}

function beginDraft(task: CreateTask): Draft {
  const { name = '', pillarenv, inherits, hidden = false, start = null } = task;
  const sort = inherits === 'secret' ? 'secret' : 'plain';
  const entry = sort === 'secret' ? toEntry('') : firstEntry(task);
  const isSecret = inherits !== undefined || hasSecretFields(start);
  return { task, name, pillarenv, entry, hidden, isSecret, choices: { ...PLAIN, sort } };
}

/** Stored secrets cannot be copied from another pillar, so each becomes an empty `!secret`. */
function startOf({ start }: CreateTask): Value | undefined {
  if (start === undefined) return undefined;
  return mapMarkers(withoutState(start), ({ tag, marker }) =>
    tag === '!sealed' ? markerOf('!secret', null) : marker,
  );
}

function firstEntry(task: CreateTask): Entry {
  const start = startOf(task);
  return start === undefined ? { text: '', syntax: 'yaml' } : toEntry(start);
}

/**
 * Returns the editor's content after switching between plain and secret. Plain text carries over into a secret, but
 * text typed as a secret is never unmasked.
 */
function entryFor(sort: Choices['sort'], { entry, choices }: Draft, task: CreateTask): Entry {
  if (sort !== 'secret') return choices?.sort === 'secret' ? (choices.plain ?? firstEntry(task)) : entry;
  if (entry.text === firstEntry(task).text) return toEntry('');
  if (entry.syntax !== 'yaml') return entry;
  // A secret is never parsed as YAML, so convert a mapping or list to JSON to preserve its type.
  const value = plainOf(readEntry(entry, false).value ?? null);
  return typeof value === 'object' && value !== null ? writeAs('json', value) : { ...entry, syntax: 'text' };
}

function toBody(value: Value, isSecret: boolean, hidden: boolean): Body {
  // Only an outline can be hidden.
  if (isSecret) return hidden ? { outline: markerOf('!secret', value), hidden } : { value, is_secret: true };
  const plain = hidden ? undefined : plainOf(value);
  return plain === undefined ? { outline: value, hidden } : { value: plain };
}

/** A hidden secret is stored as a single `!secret`, which can hold only a scalar. */
function faultsOfSecret(value: Value | undefined, hidden: boolean): Remark[] {
  const text =
    'A hidden secret must be a single string, number or boolean. Uncheck “Hidden”, or choose “Plain” and mark each field with !secret';
  return hidden && typeof value === 'object' ? [{ text }] : [];
}

function missingSecrets(outline: Value): Remark[] {
  return markersIn(outline)
    .filter(({ tag, marker }) => tag === '!secret' && contentOf(marker) === null)
    .map(({ path }) => ({ text: `Type the secret for ${showPath(path)} after its !secret` }));
}

function findNameFault({ name, pillarenv }: Draft, task: CreateTask): string | undefined {
  if (name === '' || task.name !== undefined) return undefined;
  if (showName(name) !== name)
    return `The name ${showName(name)} starts or ends with a space, or contains an invisible character.`;
  return mayOn('pillar:write', { pillarenv, name }) ? undefined : 'Your role does not cover this name.';
}

/**
 * Returns a label such as `Save for 24 minions`. For an override the count is an upper bound, because some minions may
 * have a more specific layer.
 */
function useCreateLabel(pillarenv: string, isOverride: boolean): string {
  const { data, isStale } = useLoad((signal) => countMinions(pillarenv, signal), [pillarenv]);
  if (data === undefined || isStale) return 'Save';
  return `Save for ${isOverride && data > 1 ? 'up to ' : ''}${formatCount(data, 'minion')}`;
}
