import { formatPillarName } from '@colonnade/api-client/lookups';
import { getLookupName, toLookupPillarName } from '@colonnade/contracts/lookup-names';
import { describeValueShape, formatName, type Value } from '@colonnade/value/json';
import {
  createMarker,
  describeFieldPath,
  listMarkers,
  mapMarkers,
  outlineToValue,
  stripGeneratedState,
} from '@colonnade/value/outline';
import { useMemo } from 'preact/hooks';
import { useLoad } from '../api/load.ts';
import { canReadMerge } from '../api/merge-access.ts';
import { hasPermissionOn } from '../api/permissions.ts';
import { showToast } from '../components/toast.tsx';
import { formatCount } from '../lib/format.ts';
import { describeScope, toApiTarget } from '../lib/scopes.ts';
import { formatFullValue } from '../lib/values.ts';
import { RadioGroup } from './choices.tsx';
import {
  type EditorContent,
  type EditorDiagnostic,
  formatAsEditorContent,
  parseEditorContent,
  toEditorContent,
} from './content.ts';
import { createPillar, type NewPillarBody, type PillarCreation } from './create-pillar.ts';
import {
  findMissingSecrets,
  findSecretsBecomingPlain,
  getTextDiagnostics,
  hasSecretFields,
} from './diagnostics.ts';
import {
  DraftForm,
  dropDraftAndCloseEditor,
  HidePillarCheckbox,
  MarkerHint,
  toDiffSide,
  type UpdateDraft,
  useDraft,
  usePlaintextSecretWarning,
} from './draft-form.tsx';
import type { Draft } from './drafts.ts';
import { describeDraft } from './drafts-menu.tsx';
import { ChangeEffects, type PreviewChange, redactSecrets } from './effects.tsx';
import { findRemovalsIgnoredByMerge, findReorderedLists, pickChangedFields } from './field-merge.ts';
import { MergedValuePreview } from './merged-value-preview.tsx';
import { usePartialOverrideChoice } from './partial-override-choice.tsx';
import { GeneratedValueRecipeFields, toGenerateMarker } from './recipe.tsx';
import { countMinions, getScopeMinion, MERGE_OPTIONS_PILLAR } from './scope.ts';
import { useSecretTypeConfirmation } from './secret-type.tsx';
import type { CreatePillarTask, EditorRequest } from './task.ts';
import { ValueField } from './value-field.tsx';

type Choices = NonNullable<Draft['choices']>;

const KIND_LABELS = { plain: 'Plain', secret: 'Secret', generated: 'Generated' };
const DEFAULT_CHOICES: Choices = { sort: 'plain', recipe: {} };

/** Creates a pillar: one with a new name, or one that overrides what a scope inherits. */
export function CreatePillarForm({
  task: requestedTask,
  minion: shownMinion,
}: EditorRequest<CreatePillarTask>) {
  const [draft, update] = useDraft(requestedTask, () => createDraft(requestedTask));
  // Compare a saved draft with the value it started from, or it would undo changes that others have made since.
  const task = draft.task as CreatePillarTask;
  const { name, pillarenv, entry, choices = DEFAULT_CHOICES } = draft;
  const isLookup = draft.lookup !== undefined || getLookupName(name) !== undefined;
  const hidden = draft.hidden || isLookup;
  const initialValue = useMemo(() => getInitialValue(task), []);
  const isSecret = choices.sort === 'secret';
  const parsed = useMemo(() => parseEditorContent(entry, isSecret, isLookup), [entry, isSecret, isLookup]);
  const merge = usePartialOverrideChoice(draft, initialValue, update);
  const typedValue = parsed.isEmpty ? undefined : parsed.value;
  const valueToWrite =
    merge.isOn && typedValue !== undefined
      ? pickChangedFields(initialValue, typedValue, merge.appends)
      : typedValue;
  const value = choices.sort === 'generated' ? toGenerateMarker(choices.recipe) : valueToWrite;
  const problems = isSecret ? checkHiddenSecret(value, hidden) : findMissingSecrets(value ?? null);
  const body = value === undefined || problems.length > 0 ? undefined : toBody(value, isSecret, hidden);
  const creation = body && { pillarenv, name, body, merges: merge.isOn };
  const isPlainLookup = isLookup && choices.sort === 'plain' && listMarkers(value ?? null).length === 0;
  const nameProblem = isPlainLookup
    ? 'A pillar with this name is a lookup secret, so choose “Secret” or “Generated”.'
    : findNameProblem(draft, task);
  const typeWarning = useSecretTypeConfirmation({ pid: undefined, clock: 0, is_secret: isSecret }, value);
  const plaintextWarning = usePlaintextSecretWarning(entry, choices.sort === 'plain', initialValue);
  const keptPaths =
    merge.isMerged && typedValue !== undefined
      ? findRemovalsIgnoredByMerge(initialValue, typedValue, merge.appends)
      : [];
  const reorderedPaths = merge.appends ? findReorderedLists(initialValue, typedValue) : [];
  const isReady =
    name !== '' &&
    // An existing secret's page adds only values for environments, unless the user types base.
    !(task.lookup?.name && draft.lookup?.env === '') &&
    nameProblem === undefined &&
    merge.isKnown &&
    typeWarning.isSettled &&
    plaintextWarning.isSettled;
  const minion = getScopeMinion(pillarenv) ?? shownMinion;
  const { data: showsMerge } = useLoad(
    (signal) => minion && canReadMerge({ master: minion.master, id: minion.minion_id }, signal),
    [minion?.master, minion?.minion_id],
  );
  const exposedPaths = findSecretsBecomingPlain(isSecret ? null : (initialValue ?? null), value ?? null);
  const hasEffects = creation && isReady && exposedPaths.length === 0;
  const save = async (newPillar: PillarCreation, reason: string) => {
    const undo = await createPillar(newPillar, reason);
    const valueSuffix = isSecret ? `: ${describeValueShape(value ?? null)}` : '';
    showToast(
      `${formatPillarName(name)} was created for ${describeScope(pillarenv).name}${valueSuffix}.`,
      undo,
    );
    dropDraftAndCloseEditor(task);
  };
  return (
    <DraftForm
      draft={draft}
      update={update}
      title={describeTitle(draft, task)}
      action={useCreateLabel(pillarenv, task.name !== undefined)}
      onSave={creation && isReady ? (reason) => save(creation, reason) : undefined}
      head={
        <>
          <FormHeader draft={draft} task={task} update={update} />
          {nameProblem && <p class="alarm">{nameProblem}</p>}
        </>
      }
      outcome={
        <>
          {typeWarning.notice}
          {plaintextWarning.notice}
          {merge.notice}
          {creation && minion && task.name !== undefined && choices.sort === 'plain' && showsMerge && (
            <MergedValuePreview minion={minion} creation={creation} options={merge.options} />
          )}
          {value !== undefined && !isSecret && (
            <>
              <h4>To be saved</h4>
              <p class="big mono block">{formatFullValue(toDiffSide({ outline: value, hidden }))}</p>
            </>
          )}
          {hasEffects && (
            <ChangeEffects pillarenv={pillarenv} changes={toPreviewChanges(creation, merge.options)} />
          )}
          {choices.sort === 'plain' && <MarkerHint draft={draft} />}
          {isLookup ? (
            <p>Minions get this secret only if their pillar tree looks it up.</p>
          ) : (
            <HidePillarCheckbox draft={draft} update={update} />
          )}
        </>
      }
    >
      {choices.sort === 'generated' ? (
        <GeneratedValueRecipeFields
          recipe={choices.recipe}
          onChange={(recipe) => update({ choices: { ...choices, recipe } })}
        />
      ) : (
        <ValueField
          entry={entry}
          isSecret={isSecret}
          diagnostics={[
            ...getTextDiagnostics(entry, parsed, isSecret),
            ...problems,
            ...keptPaths.map((path) => ({
              text: `A merge removes nothing, so ${describeFieldPath([name, ...path])} keeps what it inherits`,
            })),
            ...reorderedPaths.map((path) => ({
              text: `A merge appends, so ${describeFieldPath([name, ...path])} keeps its order, and new items come last`,
            })),
            ...exposedPaths.map((path) => ({ text: `${path} would not be secret here` })),
          ]}
          initialValue={initialValue}
          pillarenv={pillarenv}
          minion={minion}
          takesFocus={task.name !== undefined}
          onChange={(newEntry) => update({ entry: newEntry })}
        />
      )}
    </DraftForm>
  );
}

/** @param options a new `colonnade_merge` */
function toPreviewChanges({ pillarenv, name, body }: PillarCreation, options?: Value): PreviewChange[] {
  const change = { op: 'set', ...toApiTarget(pillarenv) } as const;
  const merging = options === undefined ? [] : [{ ...change, name: MERGE_OPTIONS_PILLAR, value: options }];
  return [{ ...change, name, ...redactSecrets(body) }, ...merging];
}

function describeTitle(draft: Draft, { name, lookup }: CreatePillarTask): string {
  if (name !== undefined) return `Set ${describeDraft(draft)}`;
  const subject =
    lookup === undefined ? 'pillar' : lookup.name ? `value of ${formatName(lookup.name)}` : 'lookup secret';
  return `New ${subject} for ${describeScope(draft.pillarenv).name}`;
}

function FormHeader({ draft, task, update }: { draft: Draft; task: CreatePillarTask; update: UpdateDraft }) {
  const { choices = DEFAULT_CHOICES } = draft;
  const chooseKind = (sort: Choices['sort']) =>
    update({
      choices: { ...choices, sort, plain: sort === 'secret' ? draft.entry : undefined },
      entry: getEntryForKind(sort, draft, task),
      isSecret: sort === 'secret',
    });
  return (
    <div class="head">
      {draft.lookup && <LookupFields lookup={draft.lookup} isNew={!task.lookup?.name} update={update} />}
      {task.name === undefined && !draft.lookup && (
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
      <RadioGroup label="Kind" options={KIND_LABELS} value={choices.sort} onChange={chooseKind} />
    </div>
  );
}

function LookupFields({
  lookup,
  isNew,
  update,
}: {
  lookup: NonNullable<Draft['lookup']>;
  isNew: boolean;
  update: UpdateDraft;
}) {
  const change = (next: typeof lookup) =>
    update({
      lookup: next,
      name: next.name && toLookupPillarName({ name: next.name, env: next.env || undefined }),
    });
  const common = { class: 'mono', autocomplete: 'off', autocapitalize: 'off', spellcheck: false } as const;
  return (
    <>
      {isNew && (
        <label class="field">
          Name in the tree
          <input
            {...common}
            value={lookup.name}
            onInput={({ currentTarget }) => change({ ...lookup, name: currentTarget.value })}
          />
        </label>
      )}
      <label class="field">
        Environment
        <input
          {...common}
          placeholder={isNew ? 'shared by all' : undefined}
          value={lookup.env}
          onInput={({ currentTarget }) => change({ ...lookup, env: currentTarget.value })}
        />
      </label>
    </>
  );
}

function createDraft(task: CreatePillarTask): Draft {
  const { pillarenv, inherits, hidden = false, start = null } = task;
  const lookup = task.lookup && { ...task.lookup, env: '' };
  const name = task.name ?? (lookup?.name ? toLookupPillarName({ name: lookup.name }) : '');
  const sort = inherits === 'secret' || lookup ? 'secret' : 'plain';
  const entry = sort === 'secret' ? toEditorContent('') : getInitialEntry(task);
  const isSecret = inherits !== undefined || lookup !== undefined || hasSecretFields(start);
  return {
    task,
    name,
    ...(lookup && { lookup }),
    pillarenv,
    entry,
    hidden,
    isSecret,
    choices: { ...DEFAULT_CHOICES, sort },
  };
}

/** Stored secrets cannot be copied from another pillar, so each becomes an empty `!secret`. */
function getInitialValue({ start }: CreatePillarTask): Value | undefined {
  if (start === undefined) return undefined;
  return mapMarkers(stripGeneratedState(start), ({ tag, marker }) =>
    tag === '!sealed' ? createMarker('!secret', null) : marker,
  );
}

function getInitialEntry(task: CreatePillarTask): EditorContent {
  const initialValue = getInitialValue(task);
  return initialValue === undefined ? { text: '', syntax: 'yaml' } : toEditorContent(initialValue);
}

/**
 * Returns the editor's content after switching between plain and secret. Plain text carries over into a secret, but
 * text typed as a secret is never unmasked.
 */
function getEntryForKind(
  kind: Choices['sort'],
  { entry, choices }: Draft,
  task: CreatePillarTask,
): EditorContent {
  if (kind !== 'secret') return choices?.sort === 'secret' ? (choices.plain ?? getInitialEntry(task)) : entry;
  if (entry.text === getInitialEntry(task).text) return toEditorContent('');
  if (entry.syntax !== 'yaml') return entry;
  // A secret is never parsed as YAML, so convert a mapping or list to JSON to preserve its type.
  const value = outlineToValue(parseEditorContent(entry, false).value ?? null);
  if (typeof value !== 'object' || value === null) return { ...entry, syntax: 'text' };
  // Converting would hide that YAML has misread part of the secret, so leave it for the editor to refuse.
  return parseEditorContent(entry, true).problem ? entry : formatAsEditorContent('json', value);
}

function toBody(value: Value, isSecret: boolean, hidden: boolean): NewPillarBody {
  // Only an outline can be hidden.
  if (isSecret)
    return hidden ? { outline: createMarker('!secret', value), hidden } : { value, is_secret: true };
  const plain = hidden ? undefined : outlineToValue(value);
  return plain === undefined ? { outline: value, hidden } : { value: plain };
}

/** A hidden secret is stored as a single `!secret`, which can hold only a scalar. */
function checkHiddenSecret(value: Value | undefined, hidden: boolean): EditorDiagnostic[] {
  const text =
    'A hidden secret must be a single string, number or boolean. Uncheck “Hidden”, or choose “Plain” and mark each field with !secret';
  return hidden && typeof value === 'object' ? [{ text }] : [];
}

function findNameProblem({ name, pillarenv }: Draft, task: CreatePillarTask): string | undefined {
  if (name === '' || task.name !== undefined) return undefined;
  if (formatName(name) !== name)
    return `The name ${formatName(name)} starts or ends with a space, or contains an invisible character.`;
  return hasPermissionOn('pillar:write', { pillarenv, name })
    ? undefined
    : 'Your role does not cover this name.';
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
