import type { PillarView } from '@colonnade/contracts';
import { parseValue, type Value } from '@colonnade/value/json';
import { useEffect, useState } from 'preact/hooks';
import { call, hasStatus } from '../api/client.ts';
import { useLoad } from '../api/load.ts';
import { restore, saveValue } from '../api/pillars.ts';
import { formatAgo } from '../lib/format.ts';
import { describeScope } from '../lib/scopes.ts';
import { isSame, writeJson } from '../lib/values.ts';
import { Confirm, useSaveLabel } from './confirm.tsx';
import { Button } from './controls.tsx';
import { Difference } from './difference.tsx';
import { Await } from './states.tsx';
import { announce } from './toast.tsx';

/** A value that is not saved, and the version it is meant to replace. */
export type Draft = { pillar: PillarView; value: Value };
type EditorProps = {
  draft?: Draft;
  onClose: () => void;
  onSaved?: () => void;
  onPreview?: (draft: Draft) => void;
};
type Typed = { text: string; isJson: boolean };

/** Edits the value of a pillar, with the difference as one types. It never saves over a version that it has not shown. */
export function Editor({ pid, ...props }: EditorProps & { pid: string }) {
  const loaded = useLoad((signal) => call('GET /pillars/:pid', { params: { pid }, signal }), [pid]);
  return (
    <Await loaded={loaded} what="the pillar">
      {(pillar) => <Form opened={pillar} {...props} />}
    </Await>
  );
}

function Form({ opened, draft, onClose, onSaved, onPreview }: EditorProps & { opened: PillarView }) {
  const [first] = useState(draft?.pillar ?? opened);
  const [pillar, setPillar] = useState(opened);
  const { pid, name, is_secret: isSecret } = pillar;
  const [typed, setTyped] = useState(() => toTyped(isSecret ? '' : (draft ?? pillar).value));
  const { value, fault } = readTyped(typed);
  const isChanged = value !== undefined && (isSecret ? typed.text !== '' : !isSame(value, pillar.value));
  const hasConflict = pillar.clock !== first.clock;
  const label = useSaveLabel(pid);
  useLeaveWarning(isChanged);
  const save = async (wanted: Value) => {
    try {
      const { clock } = await saveValue(pillar, wanted);
      announce(`${name} is saved.`, () => restore(pid, clock, pillar.clock));
      onSaved?.();
      onClose();
    } catch (thrown) {
      if (!hasStatus(thrown, 412)) throw thrown;
      const newer = await call('GET /pillars/:pid', { params: { pid } });
      if (newer.is_secret !== isSecret) throw new Error(`${name} was sealed or unsealed meanwhile`);
      setPillar(newer);
    }
  };
  const preview = onPreview && !isSecret && (
    <Button disabled={!isChanged} onClick={() => isChanged && onPreview({ pillar, value })}>
      Preview
    </Button>
  );
  return (
    <Confirm
      title={`New value for ${describeScope(pillar.pillarenv).name}`}
      action={hasConflict ? 'Save mine over it' : label}
      onConfirm={isChanged ? () => save(value) : undefined}
      onCancel={onClose}
      otherButton={preview}
    >
      <ValueField typed={typed} isSecret={isSecret} onChange={setTyped} />
      {hasConflict && <Conflict pillar={pillar} />}
      {fault !== undefined && <p class="alarm">This is not JSON: {fault}.</p>}
      {isChanged && <Difference before={pillar} after={{ value }} />}
    </Confirm>
  );
}

function Conflict({ pillar }: { pillar: PillarView }) {
  return (
    <p class="alarm" role="alert">
      <b>Not saved:</b> {pillar.updated_by} saved another value {formatAgo(pillar.updated_at)}.
      {!pillar.is_secret && ' Below, − is theirs and + is yours.'}
    </p>
  );
}

function ValueField({
  typed,
  isSecret,
  onChange,
}: {
  typed: Typed;
  isSecret: boolean;
  onChange: (typed: Typed) => void;
}) {
  return (
    <>
      <textarea
        class={isSecret ? 'mono masked' : 'mono'}
        aria-label="Value"
        autocomplete="off"
        autocapitalize="off"
        spellcheck={false}
        rows={Math.min(16, typed.text.split('\n').length + 1)}
        value={typed.text}
        onInput={({ currentTarget }) => onChange({ ...typed, text: currentTarget.value })}
      />
      <label class="check">
        <input
          type="checkbox"
          checked={typed.isJson}
          onChange={() => onChange({ ...typed, isJson: !typed.isJson })}
        />
        Read as JSON, not as text
      </label>
    </>
  );
}

/** Makes the browser ask before it closes or reloads a tab with unsaved work. */
export function useLeaveWarning(isUnsaved: boolean): void {
  useEffect(() => {
    const warn = (event: Event) => isUnsaved && event.preventDefault();
    addEventListener('beforeunload', warn);
    return () => removeEventListener('beforeunload', warn);
  }, [isUnsaved]);
}

/** A text area drops carriage returns, so a text with one is edited as JSON. */
function toTyped(value: Value): Typed {
  if (typeof value === 'string' && !value.includes('\r')) return { text: value, isJson: false };
  return { text: writeJson(value, '\n'), isJson: true };
}

function readTyped({ text, isJson }: Typed): { value?: Value; fault?: string } {
  try {
    return { value: isJson ? parseValue(text) : text.toWellFormed() };
  } catch (thrown) {
    return { fault: (thrown as Error).message };
  }
}
