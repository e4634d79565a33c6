// Keeps what is typed into a form until the form is confirmed or canceled.
import { useState } from 'preact/hooks';
import { linkTo, route } from '../lib/router.ts';
import { type FormId, isSameForm, listFormDrafts, putFormDraft } from './drafts.ts';

/** Identifies a form by the screen that it was opened on and the title that it had then. */
export function useFormId(title: string): FormId {
  return useState(() => ({ screen: linkTo(route.peek().path), title }))[0];
}

/**
 * Like `useState`, but the value comes back when the form is opened again, even after a reload or a new sign-in. It may
 * be stored in the browser, so it must be JSON or bigints, and never a secret.
 * @param title that of the `ConfirmForm`, which drops the draft
 */
export function useFormField<T>(title: string, name: string, initialValue: T): [T, (value: T) => void] {
  const form = useFormId(title);
  const [value, setValue] = useState<T>(() => {
    const kept = readFields(form).find(([field]) => field === name);
    return kept ? decode(kept[1]) : initialValue;
  });
  const update = (next: T) => {
    setValue(next);
    const others = readFields(form).filter(([field]) => field !== name);
    const text = encode(next);
    putFormDraft({ ...form, fields: text === encode(initialValue) ? others : [...others, [name, text]] });
  };
  return [value, update];
}

export function dropFormDraft(form: FormId): void {
  putFormDraft({ ...form, fields: [] });
}

/** Returns the reason that was typed into a `ConfirmForm`, if any. */
export function findDraftReason(form: FormId): string | undefined {
  const kept = readFields(form).find(([field]) => field === 'reason');
  return kept && decode(kept[1]);
}

function readFields(form: FormId) {
  return listFormDrafts().find((draft) => isSameForm(draft, form))?.fields ?? [];
}

function encode(value: unknown): string {
  return JSON.stringify([value], (_, item) => (typeof item === 'bigint' ? { $bigint: String(item) } : item));
}

function decode<T>(text: string): T {
  return JSON.parse(text, (_, item) => (item?.$bigint === undefined ? item : BigInt(item.$bigint)))[0];
}
