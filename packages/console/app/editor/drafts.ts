// Unsaved edits. They live in memory, and are written to sessionStorage only between page loads.
import type { PillarView } from '@colonnade/contracts';
import { parseValue, stringifyOrdered } from '@colonnade/value/json';
import { effect, signal, untracked } from '@preact/signals';
import { user } from '../api/client.ts';
import type { EditorContent } from './content.ts';
import type { UnsavedPillarChange } from './save.ts';
import { hasSuspiciousTag } from './secret-detection.ts';
import { type EditorTask, getDraftKey, type MasterAndMinionId } from './task.ts';

export type Draft = {
  task: EditorTask;
  name: string;
  /** The fields from which a new lookup secret's `name` is built. */
  lookup?: { name: string; env: string };
  pillarenv: string;
  entry: EditorContent;
  hidden: boolean;
  /** Whether the draft has ever held a secret. Once true, it stays true. */
  isSecret: boolean;
  /** The version that the edit started from. */
  base?: PillarView;
  /** The choices for a new pillar. If `onlyChanges` is unset, the form picks a default. */
  choices?: {
    sort: 'plain' | 'secret' | 'generated';
    recipe: Record<string, string>;
    onlyChanges?: boolean;
    /** The text that was typed before the user switched to Secret. */
    plain?: EditorContent;
  };
  reason?: string;
  /** Set for a closed proposal's value, in which an empty `!secret` must not keep the stored secret. */
  asksForSecrets?: boolean;
  /** If set, this minion's screen shows the draft as if it were saved. */
  preview?: { minion: MasterAndMinionId; change: UnsavedPillarChange };
};

/** The draft of any other form: each field's name and encoded value. `screen` is a link. */
export type FormDraft = { screen: string; title: string; fields: readonly (readonly [string, string])[] };
export type FormId = Pick<FormDraft, 'screen' | 'title'>;

type DraftStore = { owner: string | undefined; all: readonly Draft[]; forms: readonly FormDraft[] };

const STORAGE_KEY = 'colonnade-drafts';
/** Fields that hold user data, whose integers, floats and key order must be preserved exactly. */
const USER_DATA_FIELDS = new Set(['value', 'outline', 'start']);

const draftStore = signal<DraftStore>({ owner: undefined, all: [], forms: [] });
let isComingBack = false;

/** Returns the signed-in user's drafts, oldest first. */
export function listDrafts(): readonly Draft[] {
  return draftStore.value.owner === user.value?.sub ? draftStore.value.all : [];
}

export function findDraft(task: EditorTask): Draft | undefined {
  return listDrafts().find((draft) => getDraftKey(draft.task) === getDraftKey(task));
}

export function putDraft(draft: Draft): void {
  draftStore.value = { ...draftStore.value, all: [...listDraftsExcept(draft.task), draft] };
}

export function dropDraft(task: EditorTask): void {
  draftStore.value = { ...draftStore.value, all: listDraftsExcept(task) };
}

function listDraftsExcept(task: EditorTask): Draft[] {
  return draftStore.value.all.filter((draft) => getDraftKey(draft.task) !== getDraftKey(task));
}

export function listFormDrafts(): readonly FormDraft[] {
  return draftStore.value.owner === user.value?.sub ? draftStore.value.forms : [];
}

/** A form without fields has no draft. */
export function putFormDraft(form: FormDraft): void {
  const others = draftStore.value.forms.filter((other) => !isSameForm(other, form));
  draftStore.value = { ...draftStore.value, forms: form.fields.length > 0 ? [...others, form] : others };
}

export function isSameForm(a: FormId, b: FormId): boolean {
  return a.screen === b.screen && a.title === b.title;
}

/** Says whose drafts this tab holds, whether or not that user is signed in. Undefined if there are none. */
export function summarizeDrafts(): { owner: string | undefined; count: number } | undefined {
  const { owner, all, forms } = draftStore.value;
  const count = all.length + forms.length;
  return count > 0 ? { owner, count } : undefined;
}

export function discardAllDrafts(): void {
  draftStore.value = { owner: user.peek()?.sub, all: [], forms: [] };
}

/** Announces that the next unload is a redirect to the issuer, which loses only the drafts that stay in memory. */
export function setComingBack(value: boolean): void {
  isComingBack = value;
}

/**
 * Keeps drafts with this name out of sessionStorage. After a pillar is sealed, its drafts and those of its overrides
 * still contain the old value.
 */
export function markDraftsAsSecret(name: string): void {
  const drafts = draftStore.value.all.map((draft) =>
    draft.name === name ? { ...draft, isSecret: true } : draft,
  );
  draftStore.value = { ...draftStore.value, all: drafts };
}

/** Whether a draft must stay in memory. */
export function mightContainSecret({ isSecret, entry }: Draft): boolean {
  return isSecret || hasSuspiciousTag(entry.text);
}

/**
 * Restores drafts from the previous page load and stores them for the next. A different user never sees them, and has to
 * discard them before using the console.
 */
export function setUpDraftPersistence(): void {
  try {
    restoreDrafts();
  } catch (error) {
    // The console must still load if the browser blocks storage.
    reportError(error);
  }
  effect(() => {
    const owner = user.value?.sub;
    const isNewUser = owner !== undefined && owner !== draftStore.peek().owner;
    if (isNewUser && untracked(summarizeDrafts) === undefined) discardAllDrafts();
  });
  // Store drafts only when the page unloads, because people often type a password before adding its tag.
  addEventListener('pagehide', storeDrafts);
  addEventListener('pageshow', ({ persisted }) => persisted && sessionStorage.removeItem(STORAGE_KEY));
  addEventListener('beforeunload', (event) => {
    const losesDrafts = isComingBack ? draftStore.value.all.some(mightContainSecret) : summarizeDrafts();
    isComingBack = false;
    if (losesDrafts) event.preventDefault();
  });
}

function restoreDrafts(): void {
  const text = sessionStorage.getItem(STORAGE_KEY);
  if (text === null) return;
  sessionStorage.removeItem(STORAGE_KEY);
  const stored = JSON.parse(text, (key, field) => (USER_DATA_FIELDS.has(key) ? parseValue(field) : field));
  draftStore.value = { ...draftStore.value, ...stored };
}

function storeDrafts(): void {
  const drafts = draftStore.value.all.filter((draft) => !mightContainSecret(draft));
  if (drafts.length + draftStore.value.forms.length === 0) return;
  const text = JSON.stringify({ ...draftStore.value, all: drafts }, (key, field) =>
    USER_DATA_FIELDS.has(key) && field !== undefined ? stringifyOrdered(field) : field,
  );
  sessionStorage.setItem(STORAGE_KEY, text);
}
