// Unsaved edits. They live in memory, and are written to sessionStorage only between page loads.
import type { PillarView } from '@colonnade/contracts';
import { orderedText, parseValue } from '@colonnade/value/json';
import { effect, signal } from '@preact/signals';
import { user } from '../api/client.ts';
import type { Entry } from './entry.ts';
import type { Change } from './save.ts';
import { hasDoubtfulTag } from './secrecy.ts';
import { keyOf, type MinionId, type Task } from './task.ts';

export type Draft = {
  task: Task;
  name: string;
  pillarenv: string;
  entry: Entry;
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
    plain?: Entry;
  };
  /** If set, this minion's screen shows the draft as if it were saved. */
  preview?: { minion: MinionId; change: Change };
};

type Kept = { owner: string | undefined; all: readonly Draft[] };

const STORED = 'colonnade-drafts';
/** Fields that hold user data, whose integers, floats and key order must be preserved exactly. */
const EXACT = new Set(['value', 'outline', 'start']);

const kept = signal<Kept>({ owner: undefined, all: [] });

/** Returns the signed-in user's drafts, oldest first. */
export function allDrafts(): readonly Draft[] {
  return kept.value.owner === user.value?.sub ? kept.value.all : [];
}

export function findDraft(task: Task): Draft | undefined {
  return allDrafts().find((draft) => keyOf(draft.task) === keyOf(task));
}

export function putDraft(draft: Draft): void {
  kept.value = { ...kept.value, all: [...draftsBut(draft.task), draft] };
}

export function dropDraft(task: Task): void {
  kept.value = { ...kept.value, all: draftsBut(task) };
}

function draftsBut(task: Task): Draft[] {
  return kept.value.all.filter((draft) => keyOf(draft.task) !== keyOf(task));
}

/**
 * Keeps drafts with this name out of sessionStorage. After a pillar is sealed, its drafts and those of its overrides
 * still contain the old value.
 */
export function keepInMemory(name: string): void {
  const all = kept.value.all.map((draft) => (draft.name === name ? { ...draft, isSecret: true } : draft));
  kept.value = { ...kept.value, all };
}

/** Whether a draft must stay in memory. */
export function mayHoldSecret({ isSecret, entry }: Draft): boolean {
  return isSecret || hasDoubtfulTag(entry.text);
}

/**
 * Restores drafts from the previous page load and stores them for the next. They are discarded when a different user
 * signs in.
 */
export function keepDrafts(): void {
  try {
    takeStored();
  } catch (thrown) {
    // The console must still load if the browser blocks storage.
    reportError(thrown);
  }
  effect(() => {
    const owner = user.value?.sub;
    if (owner !== undefined && owner !== kept.peek().owner) kept.value = { owner, all: [] };
  });
  // Store drafts only when the page unloads, because people often type a password before adding its tag.
  addEventListener('pagehide', store);
  addEventListener('pageshow', ({ persisted }) => persisted && sessionStorage.removeItem(STORED));
  addEventListener('beforeunload', (event) => {
    // Closing the tab loses all drafts, but the redirect to the issuer loses only those that are kept in memory.
    if (kept.value.all.some((draft) => user.value !== undefined || mayHoldSecret(draft)))
      event.preventDefault();
  });
}

function takeStored(): void {
  const text = sessionStorage.getItem(STORED);
  if (text === null) return;
  sessionStorage.removeItem(STORED);
  kept.value = JSON.parse(text, (key, field) => (EXACT.has(key) ? parseValue(field) : field));
}

function store(): void {
  const all = kept.value.all.filter((draft) => !mayHoldSecret(draft));
  if (all.length === 0) return;
  const text = JSON.stringify({ ...kept.value, all }, (key, field) =>
    EXACT.has(key) && field !== undefined ? orderedText(field) : field,
  );
  sessionStorage.setItem(STORED, text);
}
