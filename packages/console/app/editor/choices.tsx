import type { ComponentChildren } from 'preact';
import { useId, useState } from 'preact/hooks';

type ChoiceProps<T extends string> = {
  label: string;
  options: Partial<Record<T, string>>;
  chosen: T;
  onChoose: (chosen: T) => void;
};

export function Choice<T extends string>({ label, options, chosen, onChoose }: ChoiceProps<T>) {
  const name = useId();
  return (
    <div class="choice" role="radiogroup" aria-label={label}>
      {(Object.keys(options) as T[]).map((id) => (
        <label key={id}>
          <input type="radio" name={name} checked={id === chosen} onChange={() => onChoose(id)} />
          {options[id]}
        </label>
      ))}
    </div>
  );
}

type CheckProps = { isOn: boolean; onChange: (isOn: boolean) => void; children: ComponentChildren };

export function Check({ isOn, onChange, children }: CheckProps) {
  return (
    <label class="check">
      <input type="checkbox" checked={isOn} onChange={() => onChange(!isOn)} />
      {children}
    </label>
  );
}

/** Shows a warning with a checkbox to acknowledge it. The checkbox is cleared when the warning changes. */
export function useAcknowledgedWarning(doubt: string | undefined, answer: string) {
  const [agreed, setAgreed] = useState<string>();
  const notice = doubt && (
    <>
      <p class="alarm">{doubt}</p>
      <Check isOn={agreed === doubt} onChange={(isOn) => setAgreed(isOn ? doubt : undefined)}>
        {answer}
      </Check>
    </>
  );
  return { isSettled: doubt === undefined || agreed === doubt, notice };
}
