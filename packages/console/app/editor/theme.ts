// CodeMirror styling. Colors come from the page's CSS variables, which a shadow root inherits.
import { HighlightStyle, syntaxHighlighting } from '@codemirror/language';
import { type EditorState, type Extension, RangeSet } from '@codemirror/state';
import {
  Decoration,
  EditorView,
  GutterMarker,
  gutterLineClass,
  highlightSpecialChars,
  MatchDecorator,
  ViewPlugin,
  type ViewUpdate,
} from '@codemirror/view';
import { escapeInvisible } from '@colonnade/value/json';
import { tags } from '@lezer/highlight';

export const editorTheme = EditorView.theme({
  '&': { height: '100%' },
  '&.cm-focused': { outline: 'none' },
  '.cm-scroller': { fontFamily: 'var(--mono)', lineHeight: '20px' },
  '.cm-content': { padding: '8px 0', caretColor: 'var(--ink)' },
  '.cm-content.masked': { '-webkit-text-security': 'disc' },
  '.cm-line': { padding: '0 10px' },
  '.cm-gutters': { background: 'var(--shaft)', color: 'var(--muted)', borderColor: 'var(--line)' },
  '.cm-lineNumbers .cm-gutterElement': { minWidth: '40px', padding: '0 8px' },
  '.marker': { borderRadius: '3px', background: 'var(--is-soft)', color: 'var(--is)', fontWeight: '600' },
  '.marker *': { color: 'inherit' },
  '.invisible': { borderRadius: '3px', background: 'var(--was-soft)', color: 'var(--was)' },
  '.cm-content .cm-searchMatch': { borderRadius: '3px', background: 'var(--was-soft)' },
  '.cm-searchMatch-selected': { outline: '1.5px solid var(--was)' },
  '.cm-panels.cm-panels-top': { background: 'var(--shaft)', color: 'var(--ink)', borderColor: 'var(--line)' },
  '.cm-panel.cm-search': { paddingRight: '32px' },
  '.cm-panel.cm-search :is(.cm-textfield, .cm-button)': {
    padding: '3px 8px',
    border: '1px solid var(--edge)',
    borderRadius: 'var(--radius)',
    background: 'var(--surface)',
    color: 'inherit',
    font: 'inherit',
  },
  '.cm-panel.cm-search label': { fontSize: 'inherit' },
  '.cm-panel.cm-search [name=close]': { width: '24px', height: '32px', color: 'inherit' },
  // This button needs multiple selections.
  '.cm-panel.cm-search [name=select]': { display: 'none' },
  '.remarked': { background: 'var(--alarm-soft)' },
  '.cm-gutterElement.remarked': { color: 'var(--alarm)', fontWeight: '600', boxShadow: 'inset 3px 0' },
  '.cm-tooltip': {
    background: 'var(--surface)',
    border: '1px solid var(--edge)',
    borderRadius: 'var(--radius)',
  },
  '.cm-tooltip.cm-tooltip-autocomplete > ul': { fontFamily: 'var(--mono)' },
  '.cm-tooltip.cm-tooltip-autocomplete > ul > li': { padding: '3px 10px' },
  '.cm-tooltip.cm-tooltip-autocomplete > ul > li[aria-selected]': {
    background: 'var(--is-soft)',
    color: 'var(--is)',
  },
  '.cm-completionDetail': { fontFamily: 'var(--sans)', fontStyle: 'normal', color: 'var(--muted)' },
});

/** Shows invisible characters, except tabs, the way `explain` does. */
export const invisibleCharHighlighting = highlightSpecialChars({
  specialChars: /(?![\t\n])[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\u2065\u{e0000}-\u{e007f}]/gu,
  render(code) {
    const span = document.createElement('span');
    span.className = 'invisible';
    span.textContent = escapeInvisible(String.fromCodePoint(code));
    return span;
  },
});

const markerDecorator = new MatchDecorator({
  regexp: /(?<=^|[\s"[{,])!(?:secret-ref|secret-text|secret|sealed|ref|text|generate|remove)(?![\w-])/gu,
  decoration: Decoration.mark({ class: 'marker' }),
});

/** Highlights field names, comments and markers. */
export const outlineHighlighting: Extension = [
  syntaxHighlighting(
    HighlightStyle.define([
      { tag: tags.propertyName, fontWeight: '600' },
      { tag: [tags.comment, tags.punctuation], color: 'var(--muted)' },
    ]),
  ),
  ViewPlugin.define(
    (view) => ({
      found: markerDecorator.createDeco(view),
      update(update: ViewUpdate) {
        this.found = markerDecorator.updateDeco(update, this.found);
      },
    }),
    { decorations: ({ found }) => found },
  ),
];

const MARKED_LINE = Decoration.line({ class: 'remarked' });
const MARKED_GUTTER = new (class extends GutterMarker {
  override elementClass = 'remarked';
})();

/** Highlights lines and their gutter numbers. Line numbers start at 1. */
export function markLines(lines: readonly number[]): Extension {
  const getLineStarts = ({ doc }: EditorState) => [
    ...new Set(lines.map((line) => doc.line(Math.min(line, doc.lines)).from)),
  ];
  return [
    EditorView.decorations.compute(['doc'], (state) =>
      Decoration.set(
        getLineStarts(state).map((start) => MARKED_LINE.range(start)),
        true,
      ),
    ),
    gutterLineClass.compute(['doc'], (state) =>
      RangeSet.of(
        getLineStarts(state).map((start) => MARKED_GUTTER.range(start)),
        true,
      ),
    ),
  ];
}
