import { defaultKeymap, history, historyKeymap, insertNewline } from '@codemirror/commands';
import { yaml } from '@codemirror/lang-yaml';
import { search, searchKeymap } from '@codemirror/search';
import { Compartment, type Extension, Transaction } from '@codemirror/state';
import { EditorView, keymap, lineNumbers } from '@codemirror/view';
import type { RefObject } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { createAutocomplete } from './autocomplete.ts';
import { type EditorContent, toEditorContent } from './content.ts';
import { editorTheme, invisibleCharHighlighting, markLines, outlineHighlighting } from './theme.ts';

type CodeEditorProps = {
  entry: EditorContent;
  isSecret: boolean;
  takesFocus: boolean;
  /** The lines that have a diagnostic. */
  markedLines: number[];
  view: RefObject<EditorView | null>;
  getPaths: () => Promise<string[]>;
  onChange: (entry: EditorContent) => void;
};

const markedLinesCompartment = new Compartment();
const searchExtensions = [
  search({
    top: true,
    literal: true,
    scrollToMatch: (match) => EditorView.scrollIntoView(match, { y: 'center' }),
  }),
  // The keys without a scope are for other features, such as multiple selections.
  keymap.of(searchKeymap.filter(({ scope }) => scope !== undefined)),
];

/**
 * Renders CodeMirror in a shadow root, the only place where its way of adding styles satisfies the content security
 * policy.
 */
export function CodeEditor(props: CodeEditorProps) {
  const { entry, isSecret, markedLines, view } = props;
  const host = useRef<HTMLDivElement>(null);
  const latestProps = useRef(props);
  const wantsFocus = useRef(props.takesFocus);
  latestProps.current = props;
  // Each syntax gets its own view, so that Ctrl-Z cannot bring YAML back into a JSON document.
  useLayoutEffect(() => {
    const element = host.current as HTMLDivElement;
    const root = element.shadowRoot ?? element.attachShadow({ mode: 'open' });
    const editorView = new EditorView({
      root,
      parent: root,
      doc: entry.text,
      extensions: buildExtensions(() => latestProps.current),
    });
    view.current = editorView;
    if (wantsFocus.current) editorView.focus();
    return () => {
      wantsFocus.current = root.activeElement !== null;
      editorView.destroy();
    };
  }, [entry.syntax, isSecret]);
  useLayoutEffect(() => {
    const doc = view.current?.state.doc;
    if (doc === undefined || doc.toString() === entry.text) return;
    view.current?.dispatch({
      changes: { from: 0, to: doc.length, insert: entry.text },
      selection: { anchor: entry.text.length },
      annotations: Transaction.remote.of(true),
    });
  }, [entry.text]);
  useLayoutEffect(
    () => view.current?.dispatch({ effects: markedLinesCompartment.reconfigure(markLines(markedLines)) }),
    [markedLines.join(), entry.syntax, isSecret],
  );
  return <div ref={host} class="code" />;
}

function buildExtensions(getProps: () => CodeEditorProps): Extension {
  const { entry, isSecret } = getProps();
  const isOutline = entry.syntax !== 'text' && !isSecret;
  return [
    editorTheme,
    lineNumbers(),
    history(),
    markedLinesCompartment.of([]),
    EditorView.lineWrapping,
    EditorView.contentAttributes.of({
      'aria-label': 'Value',
      tabindex: '0',
      class: isSecret ? 'masked' : '',
    }),
    // The search field would show the selected part of a secret unmasked.
    isSecret ? [] : [invisibleCharHighlighting, searchExtensions],
    // The YAML mode also handles JSON.
    isOutline
      ? [yaml(), outlineHighlighting]
      : keymap.of([{ key: 'Enter', run: insertNewline, shift: insertNewline }]),
    isOutline ? createAutocomplete(() => getProps().getPaths()) : [],
    // Leave Ctrl-Enter and Escape to the surrounding form. Tab is unbound, so it moves the focus out of the editor.
    keymap.of([
      { key: 'Mod-Enter', run: () => true },
      ...defaultKeymap.filter(({ key }) => key !== 'Escape'),
      ...historyKeymap,
    ]),
    EditorView.domEventHandlers({
      paste: (event, view) =>
        preserveLineEndings(getProps(), view, event.clipboardData?.getData('text/plain')),
      beforeinput(event, view) {
        if (event.inputType !== 'insertText') return false;
        syncSelection(view);
        return preserveLineEndings(getProps(), view, event.data) || replaceSelection(view, event.data);
      },
    }),
    EditorView.updateListener.of(({ docChanged, transactions, state }) => {
      if (docChanged && !transactions.some((transaction) => transaction.annotation(Transaction.remote)))
        getProps().onChange({ ...getProps().entry, text: state.doc.toString() });
    }),
  ];
}

/**
 * Preserves line endings in inserted text. The first multi-line input determines a string's line endings, and later
 * input is converted to match.
 * @returns whether this function inserted the text
 */
function preserveLineEndings(
  { entry, onChange }: CodeEditorProps,
  { state }: EditorView,
  inserted?: string | null,
): boolean {
  const { from, to } = state.selection.main;
  const before = state.sliceDoc(0, from);
  const after = state.sliceDoc(to);
  if (entry.syntax !== 'text' || !inserted || (before + after).includes('\n')) return false;
  if (!inserted.includes('\r') && !(entry.isCrlf && /.\n|\n./su.test(inserted))) return false;
  onChange(toEditorContent(before + inserted + after));
  return true;
}

/** Syncs the selection from the DOM, because Chromium may report input before the selection that it replaces. */
function syncSelection(view: EditorView): void {
  // Only Chromium supports `getSelection` on a shadow root.
  const { anchorNode, anchorOffset, focusNode, focusOffset } = (view.root as Document).getSelection?.() ?? {};
  if (!anchorNode || !focusNode || !view.state.selection.main.empty) return;
  const anchor = view.posAtDOM(anchorNode, anchorOffset);
  const head = view.posAtDOM(focusNode, focusOffset);
  if (anchor !== head) view.dispatch({ selection: { anchor, head } });
}

/**
 * Replaces the selection directly. Chromium would copy its formatting into an inline style, which the content security
 * policy blocks.
 */
function replaceSelection(view: EditorView, text: string | null): boolean {
  if (text === null || view.state.selection.main.empty) return false;
  view.dispatch(view.state.replaceSelection(text), { userEvent: 'input.type', scrollIntoView: true });
  return true;
}

export function goToLine(view: EditorView, line: number): void {
  const anchor = view.state.doc.line(Math.min(line, view.state.doc.lines)).from;
  view.dispatch({ selection: { anchor }, effects: EditorView.scrollIntoView(anchor, { y: 'center' }) });
  view.focus();
}
