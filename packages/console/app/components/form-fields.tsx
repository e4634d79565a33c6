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

export function SelectField<T extends string>({
  label,
  value,
  onChange,
  hint,
  options,
}: Props<T> & Options<T>) {
  const id = useId();
  // Avoid rerendering thousands of options on every keystroke in another field.
  const optionElements = useMemo(
    () =>
      options.map(([option, text]) => (
        <option key={option} value={option}>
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
        {optionElements}
      </select>
      {hint && <small id={`${id}-hint`}>{hint}</small>}
    </div>
  );
}

type CheckboxGroupProps<T> = Options<T> & {
  label: string;
  value: readonly T[];
  onChange: (value: T[]) => void;
};

export function CheckboxGroup<T extends string>({ label, value, onChange, options }: CheckboxGroupProps<T>) {
  const toggle = (option: T) =>
    value.includes(option) ? value.filter((other) => other !== option) : [...value, option];
  return (
    <fieldset class="checks">
      <legend>{label}</legend>
      {options.map(([option, text]) => (
        <label key={option} class="check">
          <input type="checkbox" checked={value.includes(option)} onChange={() => onChange(toggle(option))} />
          {text}
        </label>
      ))}
    </fieldset>
  );
}
