import { useRef } from 'preact/hooks';
import { Button } from '../../components/controls.tsx';
import { Icon } from '../../components/icon.tsx';
import {
  type ConditionDraft,
  FIELD_EXAMPLES,
  type GroupDraft,
  MAX_RULE_DEPTH,
  NEW_CONDITION,
  OPERATOR_LABELS,
  type RuleDraft,
  type RuleField,
  type RuleOperator,
  takesPattern,
  takesValue,
} from './rules.ts';

const MAX_LINES = 6;

type GroupProps = { draft: GroupDraft; onChange: (draft: GroupDraft) => void; depth?: number };

/**
 * A group of conditions and subgroups, of which all, any or none must be true. A subgroup is removed along with its
 * last condition.
 */
export function RuleGroup({ draft, onChange, depth = 1 }: GroupProps) {
  const { join, parts } = draft;
  const list = useRef<HTMLUListElement>(null);
  const setParts = (next: readonly RuleDraft[]) => {
    const isAdded = next.length > parts.length;
    const form = list.current?.closest('form');
    onChange({ join, parts: next });
    if (next.length === parts.length) return;
    // Focus a newly added part. After a removal, keep the focus in the group, or in the form if the group is gone.
    requestAnimationFrame(() => {
      const focusContainer = isAdded ? list.current?.lastElementChild : (list.current?.parentElement ?? form);
      focusContainer?.querySelector('select')?.focus();
    });
  };
  const replace = (index: number, part?: RuleDraft) => {
    const isRemoved = part === undefined || ('join' in part && part.parts.length === 0);
    setParts(isRemoved ? parts.toSpliced(index, 1) : parts.with(index, part));
  };
  return (
    <fieldset class="group" aria-label={depth === 1 ? 'Rule' : 'Group'}>
      <select
        aria-label="Which conditions must hold"
        value={join}
        onChange={({ currentTarget }) => onChange({ join: currentTarget.value as typeof join, parts })}
      >
        <option value="all">All of these are true</option>
        <option value="any">Any of these is true</option>
        <option value="none">None of these is true</option>
      </select>
      <ul ref={list}>
        {parts.map((part, index) => (
          <li>
            {'join' in part ? (
              <RuleGroup draft={part} depth={depth + 1} onChange={(next) => replace(index, next)} />
            ) : (
              <Condition draft={part} onChange={(next) => replace(index, next)} />
            )}
          </li>
        ))}
      </ul>
      <div class="row">
        <Button class="link" onClick={() => setParts([...parts, NEW_CONDITION])}>
          Add a condition
        </Button>
        {/* A group's conditions count as one more level of nesting. */}
        {depth + 1 < MAX_RULE_DEPTH && (
          <Button
            class="link"
            onClick={() =>
              setParts([...parts, { join: join === 'all' ? 'any' : 'all', parts: [NEW_CONDITION] }])
            }
          >
            Add a group
          </Button>
        )}
      </div>
    </fieldset>
  );
}

/** Calling `onChange` without a draft removes the condition. */
function Condition({
  draft,
  onChange,
}: {
  draft: ConditionDraft;
  onChange: (draft?: ConditionDraft) => void;
}) {
  const { field, path, op, text } = draft;
  const change = (fields: Partial<ConditionDraft>) => onChange({ field, path, op, text, ...fields });
  const getInputProps = (name: 'path' | 'text') => ({
    autocomplete: 'off',
    autocapitalize: 'off' as const,
    spellcheck: false,
    value: draft[name],
    onInput: ({ currentTarget }: { currentTarget: { value: string } }) =>
      change({ [name]: currentTarget.value }),
  });
  const setOp = (next: RuleOperator) =>
    change({ op: next, text: next === 'in' ? text : (text.split('\n')[0] ?? '') });
  return (
    <fieldset class="condition" aria-label="Condition">
      <select
        aria-label="Field"
        value={field}
        onChange={({ currentTarget }) => change({ field: currentTarget.value as RuleField })}
      >
        {Object.keys(FIELD_EXAMPLES).map((name) => (
          <option key={name}>{name}</option>
        ))}
      </select>
      {field === 'properties' && (
        <input aria-label="Property" placeholder="rack.row" {...getInputProps('path')} />
      )}
      <select
        aria-label="Test"
        value={op}
        onChange={({ currentTarget }) => setOp(currentTarget.value as RuleOperator)}
      >
        {Object.entries(OPERATOR_LABELS).map(([name, label]) => (
          <option key={name} value={name}>
            {label}
          </option>
        ))}
      </select>
      {op === 'in' ? (
        <textarea
          aria-label="Values"
          placeholder="One per line"
          rows={Math.min(MAX_LINES, text.split('\n').length + 1)}
          {...getInputProps('text')}
        />
      ) : (
        takesValue(op) && (
          <input
            aria-label={takesPattern(op) ? 'Pattern' : 'Value'}
            placeholder={FIELD_EXAMPLES[field]}
            {...getInputProps('text')}
          />
        )
      )}
      <Button class="bare" label="Remove this condition" onClick={onChange}>
        <Icon name="close" />
      </Button>
    </fieldset>
  );
}
