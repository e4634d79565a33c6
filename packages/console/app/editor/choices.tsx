import type { ComponentChildren } from 'preact';
import { useId, useState } from 'preact/hooks';

type RadioGroupProps<T extends string> = {
  label: string;
  options: Partial<Record<T, string>>;
  value: T;
  onChange: (value: T) => void;
};

export function RadioGroup<T extends string>({ label, options, value, onChange }: RadioGroupProps<T>) {
  const name = useId();
  return (
    <div class="choice" role="radiogroup" aria-label={label}>
      {(Object.keys(options) as T[]).map((id) => (
        <label key={id}>
          <input type="radio" name={name} checked={id === value} onChange={() => onChange(id)} />
          {options[id]}
        </label>
      ))}
    </div>
  );
}

type CheckboxProps = { isChecked: boolean; onChange: (isOn: boolean) => void; children: ComponentChildren };

export function Checkbox({ isChecked, onChange, children }: CheckboxProps) {
  return (
    <label class="check">
      <input type="checkbox" checked={isChecked} onChange={() => onChange(!isChecked)} />
      {children}
    </label>
  );
}

/** Shows a warning with a checkbox to acknowledge it. The checkbox is cleared when the warning changes. */
export function useAcknowledgedWarning(warning: string | undefined, checkboxLabel: string) {
  const [acknowledged, setAcknowledged] = useState<string>();
  const notice = warning && (
    <>
      <p class="alarm">{warning}</p>
      <Checkbox
        isChecked={acknowledged === warning}
        onChange={(isOn) => setAcknowledged(isOn ? warning : undefined)}
      >
        {checkboxLabel}
      </Checkbox>
    </>
  );
  return { isSettled: warning === undefined || acknowledged === warning, notice };
}
