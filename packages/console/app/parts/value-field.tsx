import { useRef } from 'preact/hooks';
import { useAction } from '../api/load.ts';
import { type Entry, toEntry } from '../lib/typed.ts';
import { ActionError } from './states.tsx';

type FieldProps = { entry: Entry; isSecret: boolean; onChange: (entry: Entry) => void };

/** The field for a value. Text that is pasted, or read from a file, keeps its line ends. */
export function ValueField({ entry, isSecret, onChange }: FieldProps) {
  const area = useRef<HTMLTextAreaElement>(null);
  const { run, error } = useAction();
  const { text, isJson, isCrlf = false } = entry;
  /** The first lines that come into the field decide its line ends. Later lines take those. */
  const insert = (event: Event, inserted: string | null | undefined) => {
    const [before, after] = [
      text.slice(0, area.current?.selectionStart),
      text.slice(area.current?.selectionEnd),
    ];
    if (isJson || !inserted || (before + after).includes('\n')) return;
    if (!inserted.includes('\r') && !(isCrlf && /.\n|\n./su.test(inserted))) return;
    event.preventDefault();
    onChange(toEntry(before + inserted + after));
  };
  const load = async (file: File) => {
    const read = decode(await file.arrayBuffer());
    onChange(
      /\.json$/iu.test(file.name) ? { text: read.replaceAll(/\r\n?/gu, '\n'), isJson: true } : toEntry(read),
    );
  };
  return (
    <>
      <textarea
        ref={area}
        class={isSecret ? 'mono masked' : 'mono'}
        aria-label="Value"
        autocomplete="off"
        autocapitalize="off"
        spellcheck={false}
        rows={Math.min(16, text.split('\n').length + 1)}
        value={text}
        onPaste={(event) => insert(event, event.clipboardData?.getData('text/plain'))}
        onBeforeInput={(event) => event.inputType === 'insertText' && insert(event, event.data)}
        onInput={({ currentTarget }) => onChange({ ...entry, text: currentTarget.value })}
      />
      <label class="check">
        <input type="checkbox" checked={isJson} onChange={() => onChange({ ...entry, isJson: !isJson })} />
        Read as JSON, not as text
      </label>
      {!isJson && entry.isCrlf !== undefined && (
        <label class="check">
          <input type="checkbox" checked={isCrlf} onChange={() => onChange({ ...entry, isCrlf: !isCrlf })} />
          Lines end with CRLF
        </label>
      )}
      <label class="check">
        Read a file
        <input
          type="file"
          onChange={({ currentTarget }) => {
            const [file] = currentTarget.files ?? [];
            if (file !== undefined) run(() => load(file));
            currentTarget.value = '';
          }}
        />
      </label>
      <ActionError error={error} />
    </>
  );
}

function decode(bytes: ArrayBuffer): string {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch {
    throw new Error('the file is not text in UTF-8');
  }
}
