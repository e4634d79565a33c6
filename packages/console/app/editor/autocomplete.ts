import {
  autocompletion,
  type Completion,
  type CompletionContext,
  type CompletionSource,
  closeCompletion,
  completionKeymap,
} from '@codemirror/autocomplete';
import { type Extension, Prec } from '@codemirror/state';
import { type EditorView, keymap } from '@codemirror/view';
import { escapeInvisible } from '@colonnade/value/json';

const MARKERS: Completion[] = [
  { label: '!secret', detail: 'a string that is stored encrypted', boost: 1 },
  { label: '!ref', detail: 'the value at a path' },
  { label: '!text', detail: 'a string with paths filled in' },
  { label: '!secret-ref', detail: 'a reference to a secret' },
  { label: '!secret-text', detail: 'a string with secrets filled in' },
  { label: '!generate', detail: 'a password, SSH key or certificate' },
  { label: '!remove', detail: 'drops an inherited key' },
];
const FACTS = ['colonnade:minion', 'colonnade:host', 'colonnade:master'];
const RECIPES = ['password', 'ssh-key'];

// These patterns match the YAML or JSON before the cursor, and capture the word being typed.
const TAG = /(?:^|[\s"[{,])(![\w-]*)$/u;
const PATH = /(?:!(?:secret-)?ref(?:":\s*"|\s+["']?)|(?<!\$)\$\{)([^\s"'}]*)$/u;
const RECIPE = /!generate\s+([\w-]*)$/u;

/** Completes markers, and the paths of references. */
export function createAutocomplete(getPaths: () => Promise<string[]>): Extension {
  // By default, CodeMirror also swallows an Escape pressed right after typing, even if no list is open.
  const closeList = (view: EditorView) => isListOpen(view) && closeCompletion(view);
  const bindings = completionKeymap.map((binding) =>
    binding.key === 'Escape' ? { ...binding, run: closeList } : binding,
  );
  return [
    autocompletion({
      override: [createOutlineCompletionSource(getPaths)],
      icons: false,
      defaultKeymap: false,
    }),
    Prec.highest(keymap.of(bindings)),
  ];
}

/** `completionStatus` can't tell: it is `pending` after each keystroke, whether or not a list is showing. */
function isListOpen(view: EditorView): boolean {
  return view.contentDOM.hasAttribute('aria-controls');
}

function createOutlineCompletionSource(getPaths: () => Promise<string[]>): CompletionSource {
  return async ({ state, pos }: CompletionContext) => {
    const before = state.sliceDoc(state.doc.lineAt(pos).from, pos);
    const tag = TAG.exec(before)?.[1];
    const path = PATH.exec(before)?.[1];
    const recipe = RECIPE.exec(before)?.[1];
    const word = tag ?? path ?? recipe;
    if (word === undefined) return null;
    const options =
      tag === undefined
        ? (path === undefined ? RECIPES : [...(await getPaths()), ...FACTS]).map(toOption)
        : MARKERS;
    // Offer nothing once the word is complete, so that Enter starts a new line.
    return options.some(({ label }) => label === word) ? null : { from: pos - word.length, options };
  };
}

function toOption(label: string): Completion {
  const escaped = escapeInvisible(label);
  return escaped === label ? { label } : { label, displayLabel: escaped };
}
