import type { PillarView } from '@colonnade/contracts';
import {
  describeOmission,
  describeRespelling,
  readTyped,
  showName,
  type Typed,
  type Value,
} from '@colonnade/value/json';
import {
  checkOutline,
  contentOf,
  findField,
  isInSecret,
  markersIn,
  outlineOf,
  plainOf,
  showPath,
  withoutState,
} from '@colonnade/value/outline';
import { useState } from 'preact/hooks';
import { call, hasStatus } from '../api/client.ts';
import { useLoad } from '../api/load.ts';
import { restore, saveOutline } from '../api/pillars.ts';
import { describeScope } from '../lib/scopes.ts';
import { isSame, isWholeSecret } from '../lib/values.ts';
import { Confirm, useSaveLabel } from './confirm.tsx';
import { Button } from './controls.tsx';
import { Difference } from './difference.tsx';
import { Await } from './states.tsx';
import { announce } from './toast.tsx';
import { Conflict, type EditorProps, useLeaveWarning } from './unsaved.tsx';

type Yaml = typeof import('@colonnade/value/yaml');
type Props = EditorProps & { opened: PillarView };

/** The levels that pillar-api allows. */
const MAX_DEPTH = 32;

/** Edits a pillar as YAML with tags. The reader of YAML is large, so it is loaded only now. */
export function OutlineEditor(props: Props) {
  const loaded = useLoad(() => import('@colonnade/value/yaml'), []);
  return (
    <Await loaded={loaded} what="the editor">
      {(yaml) => <Form yaml={yaml} {...props} />}
    </Await>
  );
}

function Form({ yaml, opened, draft, onClose, onSent, onPreview }: Props & { yaml: Yaml }) {
  const [first] = useState(draft?.pillar ?? opened);
  const [pillar, setPillar] = useState(opened);
  const { pid, name } = pillar;
  const stored = withoutState(pillar.outline === undefined ? outlineOf(pillar.value) : pillar.outline);
  const [text, setText] = useState(() => yaml.outlineToYaml(draft?.asOutline ? draft.value : stored));
  const [hidden, setHidden] = useState(draft?.asOutline?.hidden ?? pillar.hidden ?? false);
  const { value, fault, isEmpty, respellings = [], omissions = [] } = readOutline(yaml, text);
  const isChanged =
    value !== undefined && !isEmpty && (!isSame(value, stored) || hidden !== (pillar.hidden ?? false));
  const hasNewSecret = markersIn(value ?? null).some(
    ({ tag, marker }) => tag === '!secret' && contentOf(marker) !== null,
  );
  const hasConflict = pillar.clock !== first.clock;
  const label = useSaveLabel(pid);
  useLeaveWarning(isChanged);
  const save = async (wanted: Value, reason: string) => {
    try {
      const { clock } = await saveOutline(pillar, wanted, reason, hidden);
      // Sealing a field may have purged the version before.
      announce(
        `${showName(name)} is saved.`,
        hasNewSecret ? undefined : () => restore(pillar, clock, pillar.clock),
      );
      onSent?.();
      onClose();
    } catch (thrown) {
      if (!hasStatus(thrown, 412)) throw thrown;
      const newer = await call('GET /pillars/:pid', { params: { pid } });
      if (isWholeSecret(newer)) throw new Error(`${name} was sealed meanwhile`);
      setPillar(newer);
    }
  };
  const preview = onPreview && (
    <Button
      disabled={!isChanged || hasNewSecret}
      onClick={() => isChanged && onPreview({ pillar, value, asOutline: { hidden } })}
    >
      Preview
    </Button>
  );
  const warnings = [
    ...(isChanged ? unsealedFields(stored, value) : []).map((path) => `${path} is no longer secret`),
    ...omissions
      .filter(({ path }) => isInSecret(value ?? null, path ?? []))
      .map((one) => `Line ${one.line}: ${describeOmission(one)}`),
    ...respellings.map(
      (one) => `Line ${one.line}: ${describeRespelling(one, isInSecret(value ?? null, one.path ?? []))}`,
    ),
    ...(isChanged ? droppedRecipes(stored, value) : []).map(
      (path) => `The generated value at ${path} is dropped`,
    ),
  ];
  return (
    <Confirm
      title={`New value for ${describeScope(pillar.pillarenv).name}`}
      action={hasConflict ? 'Save mine over it' : label}
      onConfirm={isChanged ? (reason) => save(value, reason) : undefined}
      onCancel={onClose}
      onProposed={onSent}
      otherButton={preview}
    >
      <textarea
        class="mono"
        aria-label="Value"
        autocomplete="off"
        autocapitalize="off"
        spellcheck={false}
        rows={Math.min(16, text.split('\n').length + 1)}
        value={text}
        onInput={({ currentTarget }) => setText(currentTarget.value)}
      />
      <p class="faint">YAML, with !secret TEXT, !ref PATH, !text, !secret-ref, !secret-text and !generate.</p>
      <label class="check">
        <input type="checkbox" checked={hidden} onChange={() => setHidden(!hidden)} />
        Hidden: minions get it only through references
      </label>
      {hasConflict && <Conflict pillar={pillar} />}
      {fault !== undefined && <p class="alarm">This cannot be saved: {fault}.</p>}
      {warnings.slice(0, 5).map((warning) => (
        <p class="alarm">{warning}.</p>
      ))}
      {onPreview && hasNewSecret && <p class="faint">A draft with a new secret has no preview.</p>}
      {isChanged && (
        <Difference before={{ outline: stored, hidden: pillar.hidden }} after={{ outline: value, hidden }} />
      )}
    </Confirm>
  );
}

function readOutline(yaml: Yaml, text: string): Partial<Typed> & { fault?: string } {
  try {
    const typed = readTyped(text.toWellFormed(), yaml.asOutlineYaml);
    checkOutline(typed.value, MAX_DEPTH);
    return typed;
  } catch (thrown) {
    return { fault: (thrown as Error).message };
  }
}

/** Items of lists may have moved, so they are not compared. */
function unsealedFields(before: Value, after: Value): string[] {
  return markersIn(before).flatMap(({ tag, path }) => {
    const keys = path.filter((step) => typeof step === 'string');
    const now = tag === '!sealed' && keys.length === path.length ? findField(after, keys)?.value : undefined;
    return now === undefined || plainOf(now) === undefined ? [] : [showPath(path)];
  });
}

/** A recipe keeps its value only at its path. */
function droppedRecipes(before: Value, after: Value): string[] {
  const [old = [], kept = []] = [before, after].map((outline) =>
    markersIn(outline)
      .filter(({ tag }) => tag === '!generate')
      .map(({ path }) => showPath(path)),
  );
  return old.filter((path) => !kept.includes(path));
}
