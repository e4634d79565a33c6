// What the user has typed and not saved. It lives in memory, and passes through sessionStorage only between two pages.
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
  /** It holds a secret, or did so. It never turns false again. */
  isSecret: boolean;
  /** The version that a change began with. */
  base?: PillarView;
  /** The choices for a new pillar. Without `onlyChanges`, the form decides. */
  choices?: {
    sort: 'plain' | 'secret' | 'generated';
    recipe: Record<string, string>;
    onlyChanges?: boolean;
    /** What was typed before the pillar became a secret. */
    plain?: Entry;
  };
  /** The screen of this minion shows the draft as if it were saved. */
  preview?: { minion: MinionId; change: Change };
};

type Kept = { owner: string | undefined; all: readonly Draft[] };

const STORED = 'colonnade-drafts';
/** Fields that hold a user's value, whose integers, floats and order of keys must stay exact. */
const EXACT = new Set(['value', 'outline', 'start']);

const kept = signal<Kept>({ owner: undefined, all: [] });

/** The drafts of the user who is signed in, the oldest first. */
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

/** The drafts of a pillar that was sealed hold its old value, and so do those of its overrides. */
export function keepInMemory(name: string): void {
  const all = kept.value.all.map((draft) => (draft.name === name ? { ...draft, isSecret: true } : draft));
  kept.value = { ...kept.value, all };
}

/** Whether a draft must stay in memory. */
export function mayHoldSecret({ isSecret, entry }: Draft): boolean {
  return isSecret || hasDoubtfulTag(entry.text);
}

/** Takes over the drafts of the page before, and hands them to the next one. Another user's sign-in ends them. */
export function keepDrafts(): void {
  try {
    takeStored();
  } catch (thrown) {
    // A browser that refuses storage must still show the console.
    reportError(thrown);
  }
  effect(() => {
    const owner = user.value?.sub;
    if (owner !== undefined && owner !== kept.peek().owner) kept.value = { owner, all: [] };
  });
  // Not earlier: a password is often typed before its tag.
  addEventListener('pagehide', store);
  addEventListener('pageshow', ({ persisted }) => persisted && sessionStorage.removeItem(STORED));
  addEventListener('beforeunload', (event) => {
    // A closed tab loses all drafts. The way to the issuer loses only those that stay in memory.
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
