// Unsaved edits. They live in memory, and are written to sessionStorage only between page loads.
import type { PillarView } from '@colonnade/contracts';
import { parseValue, stringifyOrdered } from '@colonnade/value/json';
import { effect, signal } from '@preact/signals';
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
  /** If set, this minion's screen shows the draft as if it were saved. */
  preview?: { minion: MasterAndMinionId; change: UnsavedPillarChange };
};

type DraftStore = { owner: string | undefined; all: readonly Draft[] };

const STORAGE_KEY = 'colonnade-drafts';
/** Fields that hold user data, whose integers, floats and key order must be preserved exactly. */
const USER_DATA_FIELDS = new Set(['value', 'outline', 'start']);

const draftStore = signal<DraftStore>({ owner: undefined, all: [] });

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
 * Restores drafts from the previous page load and stores them for the next. They are discarded when a different user
 * signs in.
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
    if (owner !== undefined && owner !== draftStore.peek().owner) draftStore.value = { owner, all: [] };
  });
  // Store drafts only when the page unloads, because people often type a password before adding its tag.
  addEventListener('pagehide', storeDrafts);
  addEventListener('pageshow', ({ persisted }) => persisted && sessionStorage.removeItem(STORAGE_KEY));
  addEventListener('beforeunload', (event) => {
    // Closing the tab loses all drafts, but the redirect to the issuer loses only those that are kept in memory.
    if (draftStore.value.all.some((draft) => user.value !== undefined || mightContainSecret(draft)))
      event.preventDefault();
  });
}

function restoreDrafts(): void {
  const text = sessionStorage.getItem(STORAGE_KEY);
  if (text === null) return;
  sessionStorage.removeItem(STORAGE_KEY);
  draftStore.value = JSON.parse(text, (key, field) =>
    USER_DATA_FIELDS.has(key) ? parseValue(field) : field,
  );
}

function storeDrafts(): void {
  const drafts = draftStore.value.all.filter((draft) => !mightContainSecret(draft));
  if (drafts.length === 0) return;
  const text = JSON.stringify({ ...draftStore.value, all: drafts }, (key, field) =>
    USER_DATA_FIELDS.has(key) && field !== undefined ? stringifyOrdered(field) : field,
  );
  sessionStorage.setItem(STORAGE_KEY, text);
}
