import { openSearchPanel } from '@codemirror/search';
import type { EditorView } from '@codemirror/view';
import type { Value } from '@colonnade/value/json';
import { useMemo, useRef, useState } from 'preact/hooks';
import { useAction } from '../api/load.ts';
import { Button } from '../components/controls.tsx';
import { ActionError } from '../components/states.tsx';
import { Checkbox, RadioGroup } from './choices.tsx';
import { CodeEditor, goToLine } from './code-editor.tsx';
import {
  type EditorContent,
  type EditorDiagnostic,
  readFileAsEditorContent,
  type Syntax,
  switchSyntax,
} from './content.ts';
import { readReferenceablePaths } from './scope.ts';
import type { MasterAndMinionId } from './task.ts';

type FieldProps = {
  entry: EditorContent;
  /** Whether the whole text is a secret and must be masked. */
  isSecret: boolean;
  diagnostics: EditorDiagnostic[];
  /** The value that the editor started with. */
  initialValue?: Value;
  /** References can name the pillars of this pillarenv. */
  pillarenv: string;
  minion?: MasterAndMinionId;
  takesFocus?: boolean;
  onChange: (entry: EditorContent) => void;
};

const MAX_DIAGNOSTICS_SHOWN = 3;
const SYNTAXES = { text: 'Text', yaml: 'YAML', json: 'JSON' };
/** YAML is not offered, because it could treat parts of a masked password as syntax without the user noticing. */
const SECRET_SYNTAXES = { text: 'Text', json: 'JSON' };

/** The input for a value, with diagnostics below it. Text pasted or read from a file keeps its line endings. */
export function ValueField({
  entry,
  isSecret,
  diagnostics,
  initialValue,
  pillarenv,
  minion,
  takesFocus = true,
  onChange,
}: FieldProps) {
  const view = useRef<EditorView>(null);
  const { run, error } = useAction();
  const { getPaths, pathsError } = usePaths(pillarenv, minion);
  const chooseSyntax = (syntax: Syntax) =>
    onChange(isSecret ? { ...entry, syntax } : switchSyntax(entry, syntax, initialValue));
  return (
    <div class="value-field">
      <div class="row">
        <RadioGroup
          label="Read as"
          options={isSecret ? SECRET_SYNTAXES : SYNTAXES}
          value={entry.syntax}
          onChange={chooseSyntax}
        />
        {entry.syntax === 'text' && entry.isCrlf !== undefined && (
          <Checkbox isChecked={entry.isCrlf} onChange={(isCrlf) => onChange({ ...entry, isCrlf })}>
            Lines end with CRLF
          </Checkbox>
        )}
        {!isSecret && isLong(entry.text) && (
          <Button onClick={() => view.current && openSearchPanel(view.current)}>Find</Button>
        )}
        <label class="file">
          Read a file
          <input
            type="file"
            onChange={({ currentTarget }) => {
              const [file] = currentTarget.files ?? [];
              if (file !== undefined) run(() => readFileAsEditorContent(file, isSecret).then(onChange));
              currentTarget.value = '';
            }}
          />
        </label>
      </div>
      <CodeEditor
        entry={entry}
        isSecret={isSecret}
        takesFocus={takesFocus}
        markedLines={diagnostics.flatMap(({ line }) => line ?? [])}
        view={view}
        getPaths={getPaths}
        onChange={onChange}
      />
      <ActionError error={error} />
      {pathsError && <p class="faint">Could not load path suggestions: {pathsError.message}.</p>}
      <div class="remarks" role="status">
        {diagnostics.slice(0, MAX_DIAGNOSTICS_SHOWN).map(({ text, line }) => (
          <p class="alarm">
            {text}.{' '}
            {line !== undefined && (
              <Button class="link" onClick={() => view.current && goToLine(view.current, line)}>
                Go to line {line}
              </Button>
            )}
          </p>
        ))}
        {diagnostics.length > MAX_DIAGNOSTICS_SHOWN && (
          <p class="faint">And {diagnostics.length - MAX_DIAGNOSTICS_SHOWN} more.</p>
        )}
      </div>
    </div>
  );
}

/** CodeMirror renders only the visible part of a long text, so the browser's own search would miss the rest. */
function isLong(text: string): boolean {
  return text.length > 2000 || text.split('\n').length > 30;
}

/** Loads the paths once, when the user starts typing a reference. */
function usePaths(pillarenv: string, minion: MasterAndMinionId | undefined) {
  const [pathsError, setPathsError] = useState<Error>();
  const getPaths = useMemo(() => {
    let paths: Promise<string[]> | undefined;
    return () => {
      paths ??= readReferenceablePaths(pillarenv, minion).catch((error: Error) => {
        setPathsError(error);
        return [];
      });
      return paths;
    };
  }, [pillarenv]);
  return { getPaths, pathsError };
}
