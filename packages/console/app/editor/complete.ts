import {
  autocompletion,
  type Completion,
  type CompletionContext,
  type CompletionSource,
  closeCompletion,
  completionKeymap,
  completionStatus,
} from '@codemirror/autocomplete';
import { type Extension, Prec } from '@codemirror/state';
import { type EditorView, keymap } from '@codemirror/view';
import { escapeInvisible } from '@colonnade/value/json';

const MARKERS: Completion[] = [
  { label: '!secret', detail: 'a text that is stored encrypted', boost: 1 },
  { label: '!ref', detail: 'the value at a path' },
  { label: '!text', detail: 'a text with paths filled in' },
  { label: '!secret-ref', detail: 'a reference to a secret' },
  { label: '!secret-text', detail: 'a text with secrets filled in' },
  { label: '!generate', detail: 'a password, SSH key or certificate' },
  { label: '!remove', detail: 'drops an inherited key' },
];
const FACTS = ['colonnade:minion', 'colonnade:host', 'colonnade:master'];
const RECIPES = ['password', 'ssh-key'];

// What stands before the cursor, in YAML or JSON. The group is the word that is being typed.
const TAG = /(?:^|[\s"[{,])(![\w-]*)$/u;
const PATH = /(?:!(?:secret-)?ref(?:":\s*"|\s+["']?)|(?<!\$)\$\{)([^\s"'}]*)$/u;
const RECIPE = /!generate\s+([\w-]*)$/u;

/** Completes markers, and the paths of references. */
export function completions(getPaths: () => Promise<string[]>): Extension {
  // CodeMirror would also take the Escape that follows typing closely, when no list is open.
  const closeList = (view: EditorView) => completionStatus(view.state) === 'active' && closeCompletion(view);
  const keys = completionKeymap.map((one) => (one.key === 'Escape' ? { ...one, run: closeList } : one));
  return [
    autocompletion({ override: [completeOutline(getPaths)], icons: false, defaultKeymap: false }),
    Prec.highest(keymap.of(keys)),
  ];
}

function completeOutline(getPaths: () => Promise<string[]>): CompletionSource {
  return async ({ state, pos }: CompletionContext) => {
    const before = state.sliceDoc(state.doc.lineAt(pos).from, pos);
    const [tag, path, recipe] = [TAG, PATH, RECIPE].map((pattern) => pattern.exec(before)?.[1]);
    const word = tag ?? path ?? recipe;
    if (word === undefined) return null;
    const options =
      tag === undefined
        ? (path === undefined ? RECIPES : [...(await getPaths()), ...FACTS]).map(toOption)
        : MARKERS;
    // After a whole word, Enter begins the next line.
    return options.some(({ label }) => label === word) ? null : { from: pos - word.length, options };
  };
}

function toOption(label: string): Completion {
  const shown = escapeInvisible(label);
  return shown === label ? { label } : { label, displayLabel: shown };
}
