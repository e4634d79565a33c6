import type { ComponentChildren } from 'preact';
import { useId, useMemo } from 'preact/hooks';

type Props<T extends string> = {
  label: string;
  value: T;
  onChange: (value: T) => void;
  /** Shown below the field. */
  hint?: ComponentChildren;
};

export function TextField({ label, value, onChange, hint }: Props<string>) {
  const id = useId();
  return (
    <div class="labelled">
      <label for={id}>{label}</label>
      <input
        id={id}
        aria-describedby={hint ? `${id}-hint` : undefined}
        autocomplete="off"
        autocapitalize="off"
        spellcheck={false}
        value={value}
        onInput={({ currentTarget }) => onChange(currentTarget.value)}
      />
      {hint && <small id={`${id}-hint`}>{hint}</small>}
    </div>
  );
}

type Options<T> = { options: readonly (readonly [value: T, text: string])[] };

export function Choice<T extends string>({ label, value, onChange, hint, options }: Props<T> & Options<T>) {
  const id = useId();
  // Avoid rerendering thousands of options on every keystroke in another field.
  const drawn = useMemo(
    () =>
      options.map(([one, text]) => (
        <option key={one} value={one}>
          {text}
        </option>
      )),
    [options],
  );
  return (
    <div class="labelled">
      <label for={id}>{label}</label>
      <select
        id={id}
        aria-describedby={hint ? `${id}-hint` : undefined}
        value={value}
        onChange={({ currentTarget }) => onChange(currentTarget.value as T)}
      >
        {drawn}
      </select>
      {hint && <small id={`${id}-hint`}>{hint}</small>}
    </div>
  );
}

type ChecksProps<T> = Options<T> & { label: string; value: readonly T[]; onChange: (value: T[]) => void };

export function Checks<T extends string>({ label, value, onChange, options }: ChecksProps<T>) {
  const toggle = (one: T) => (value.includes(one) ? value.filter((other) => other !== one) : [...value, one]);
  return (
    <fieldset class="checks">
      <legend>{label}</legend>
      {options.map(([one, text]) => (
        <label key={one} class="check">
          <input type="checkbox" checked={value.includes(one)} onChange={() => onChange(toggle(one))} />
          {text}
        </label>
      ))}
    </fieldset>
  );
}
