import { valueToOutline } from '@colonnade/value/outline';
import { useMemo, useState } from 'preact/hooks';
import { type FieldOriginScopes, flattenOutline, type Leaf, toLeaves } from '../lib/fields.ts';
import { formatCount, formatNumber } from '../lib/format.ts';
import { formatFullValue, toClipboardText, toValueHolder, type ValueHolder } from '../lib/values.ts';
import { CopyButton } from './copy.tsx';
import type { LeafFieldSharedProps } from './leaf-field.tsx';
import { ValueTree } from './tree.tsx';

const MAX_LINES_SHOWN = 14;
/** A tree with more fields than this gets a search, because the browser's own cannot find fields that are not shown. */
const SEARCH_THRESHOLD = 12;

type ValueViewProps = LeafFieldSharedProps & {
  holder: ValueHolder;
  /** The ID of the pillar that the outline belongs to. */
  pid?: string;
  origins?: readonly FieldOriginScopes[];
  /** A CSS class that colors the text. */
  tone?: string;
};

/** Shows a value that is not a whole secret, as a tree if it has fields and otherwise as text. */
export function ValueView({ holder, pid, origins = [], tone = '', ...context }: ValueViewProps) {
  const leaves = useMemo(() => getLeaves(holder, origins, pid), [holder]);
  const isPlain =
    !holder.is_secret && !holder.purged && holder.fields === undefined && holder.op !== 'delete';
  const plain = isPlain ? holder.value : undefined;
  const isTree = leaves.some(({ steps, field }) => steps.length > 0 || field.marker !== undefined);
  const text = isTree
    ? ''
    : formatFullValue(leaves[0] && !leaves[0].field.is_secret ? { value: leaves[0].field.value } : holder);
  return (
    <div class={isTree ? 'whole' : 'whole text'}>
      {isTree ? <SearchableTree leaves={leaves} {...context} /> : <Text text={text} tone={tone} />}
      {plain !== undefined && (
        <CopyButton isBare={!isTree} label="Copy the value" text={() => toClipboardText(plain)} />
      )}
    </div>
  );
}

function SearchableTree({ leaves, ...context }: LeafFieldSharedProps & { leaves: readonly Leaf[] }) {
  const [input, setInput] = useState('');
  const searchTerm = input.trim().toLowerCase();
  const matchingLeaves = useMemo(
    () => (searchTerm ? leaves.filter((leaf) => matches(leaf, searchTerm)) : leaves),
    [leaves, searchTerm],
  );
  if (leaves.length <= SEARCH_THRESHOLD) return <ValueTree leaves={leaves} {...context} />;
  return (
    <>
      <div class="finder">
        <input
          type="search"
          aria-label="Find a field"
          placeholder="Find a field"
          autocomplete="off"
          spellcheck={false}
          value={input}
          onInput={({ currentTarget }) => setInput(currentTarget.value)}
        />
        <small class="faint" role="status">
          {searchTerm && `${formatNumber(matchingLeaves.length)} of `}
          {formatCount(leaves.length, 'field')}
        </small>
      </div>
      {matchingLeaves.length > 0 && <ValueTree key={searchTerm} leaves={matchingLeaves} {...context} />}
    </>
  );
}

function matches({ steps, field }: Leaf, searchTerm: string): boolean {
  const value =
    field.is_secret || field.value === undefined ? '' : formatFullValue(toValueHolder(field.value));
  return [field.path, steps.join(':'), value].some((text) => text.toLowerCase().includes(searchTerm));
}

function getLeaves(
  { fields, outline, value, is_secret, purged, op }: ValueHolder,
  origins: readonly FieldOriginScopes[],
  pid?: string,
) {
  if (purged || op === 'delete') return [];
  if (fields !== undefined) return toLeaves(fields);
  if (outline !== undefined) return flattenOutline(outline, origins, pid);
  return value === undefined || is_secret ? [] : flattenOutline(valueToOutline(value), origins);
}

function Text({ text, tone }: { text: string; tone: string }) {
  const excerpt = text
    .slice(0, 40 * MAX_LINES_SHOWN)
    .split('\n', MAX_LINES_SHOWN)
    .join('\n');
  if (excerpt === text) return <p class={`big mono ${tone} ${text.includes('\n') ? 'block' : ''}`}>{text}</p>;
  return (
    <details class={`big mono block ${tone}`}>
      <summary>
        <span>{excerpt}…</span>The whole value
      </summary>
      {text}
    </details>
  );
}
