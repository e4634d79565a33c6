import { toOrderedObject, type Value } from '@colonnade/value/json';
import { createMarker } from '@colonnade/value/outline';
import { hasGlobalPermission } from '../api/permissions.ts';
import { Checkbox, RadioGroup } from './choices.tsx';

/** The form's values, keyed by recipe option. */
type Recipe = Record<string, string>;
type Option = { id: string; label: string; hint?: string; validation?: InputPattern };
/** The browser shows `title` when the input does not match `pattern`. */
type InputPattern = { pattern: string; title: string };

const TYPES = { password: 'Password', 'ssh-key': 'SSH key' };
/** A certificate can name any host, so its recipe needs `secret:reveal` for the whole estate. */
const ALL_TYPES = { ...TYPES, certificate: 'Certificate' };
const DURATION: InputPattern = {
  pattern: '[1-9][0-9]*[smhd]',
  title: 'A number followed by s, m, h or d, such as 90d',
};
const NUMBER: InputPattern = { pattern: '[0-9]+', title: 'A whole number' };
const ROTATION_OPTION: Option = {
  id: 'every',
  label: 'Rotate every',
  hint: 'never, or e.g. 90d',
  validation: DURATION,
};
const OPTIONS: Record<string, Option[]> = {
  password: [{ id: 'length', label: 'Length, 16 to 128', hint: '32', validation: NUMBER }, ROTATION_OPTION],
  'ssh-key': [ROTATION_OPTION],
  certificate: [
    { id: 'ca', label: 'Certificate authority' },
    { id: 'names', label: 'Names, separated by commas', hint: "the minion's id" },
    { id: 'valid', label: 'Valid for', hint: '30d', validation: DURATION },
    ROTATION_OPTION,
  ],
};

/** Builds the `!generate` marker from the form. pillar-api validates its options. */
export function toGenerateMarker({ type = 'password', per, previous, ...optionValues }: Recipe): Value {
  const members: [string, Value][] = [['type', type]];
  for (const { id } of OPTIONS[type] ?? []) {
    const text = optionValues[id]?.trim();
    if (text) members.push([id, parseOption(id, text)]);
  }
  if (per) members.push(['per', 'minion']);
  if (previous) members.push(['previous', true]);
  return createMarker('!generate', toOrderedObject(members));
}

function parseOption(id: string, text: string): Value {
  if (id === 'names') return text.split(/[\s,]+/u).filter(Boolean);
  return id === 'length' && /^\d{1,9}$/u.test(text) ? BigInt(text) : text;
}

export function GeneratedValueRecipeFields({
  recipe,
  onChange,
}: {
  recipe: Recipe;
  onChange: (recipe: Recipe) => void;
}) {
  const { type = 'password' } = recipe;
  const setOption = (id: string, text: string) => onChange({ ...recipe, [id]: text });
  return (
    <div class="recipe">
      <RadioGroup<string>
        label="Type"
        options={hasGlobalPermission('secret:reveal') ? ALL_TYPES : TYPES}
        value={type}
        onChange={(chosen) => setOption('type', chosen)}
      />
      {OPTIONS[type]?.map(({ id, label, hint, validation }) => (
        <label key={id} class="field">
          {label}
          <input
            autocomplete="off"
            placeholder={hint}
            {...validation}
            required={hint === undefined}
            value={recipe[id] ?? ''}
            onInput={({ currentTarget }) => setOption(id, currentTarget.value)}
          />
        </label>
      ))}
      <Checkbox isChecked={Boolean(recipe.per)} onChange={(isOn) => setOption('per', isOn ? 'minion' : '')}>
        Each minion gets its own value
      </Checkbox>
      <Checkbox
        isChecked={Boolean(recipe.previous)}
        onChange={(isOn) => setOption('previous', isOn ? 'true' : '')}
      >
        Minions also get the previous value
      </Checkbox>
    </div>
  );
}
