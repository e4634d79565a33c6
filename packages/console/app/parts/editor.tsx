import type { PillarView } from '@colonnade/contracts';
import { describeRespelling, describeValue, showName, type Value } from '@colonnade/value/json';
import { useState } from 'preact/hooks';
import { call, hasStatus } from '../api/client.ts';
import { useLoad } from '../api/load.ts';
import { restore, saveValue } from '../api/pillars.ts';
import { describeScope } from '../lib/scopes.ts';
import { readEntry, toEntry } from '../lib/typed.ts';
import { isSame } from '../lib/values.ts';
import { Confirm, useSaveLabel } from './confirm.tsx';
import { Button } from './controls.tsx';
import { Difference } from './difference.tsx';
import { OutlineEditor } from './outline-editor.tsx';
import { useSecretType } from './secret-type.tsx';
import { Await } from './states.tsx';
import { announce } from './toast.tsx';
import { Conflict, type EditorProps, useLeaveWarning } from './unsaved.tsx';
import { ValueField } from './value-field.tsx';

/** Edits the value of a pillar, with the difference as one types. It never saves over a version that it has not shown. */
export function Editor({ pid, ...props }: EditorProps & { pid: string }) {
  const loaded = useLoad((signal) => call('GET /pillars/:pid', { params: { pid }, signal }), [pid]);
  const [wantsYaml, setWantsYaml] = useState(props.draft?.asOutline !== undefined);
  return (
    <Await loaded={loaded} what="the pillar">
      {(pillar) =>
        wantsYaml || pillar.outline !== undefined ? (
          <OutlineEditor opened={pillar} {...props} />
        ) : (
          <Form opened={pillar} onWantYaml={() => setWantsYaml(true)} {...props} />
        )
      }
    </Await>
  );
}

function Form({
  opened,
  draft,
  onClose,
  onSent,
  onPreview,
  onWantYaml,
}: EditorProps & { opened: PillarView; onWantYaml: () => void }) {
  const [first] = useState(draft?.pillar ?? opened);
  const [pillar, setPillar] = useState(opened);
  const { pid, name, is_secret: isSecret } = pillar;
  const [entry, setEntry] = useState(() => toEntry(isSecret ? '' : (draft ?? pillar).value));
  const { value, fault, isEmpty, respellings = [] } = readEntry(entry, isSecret);
  const isChanged = value !== undefined && (isSecret ? !isEmpty : !isSame(value, pillar.value));
  const type = useSecretType(pillar, isChanged ? value : undefined);
  const hasConflict = pillar.clock !== first.clock;
  const label = useSaveLabel(pid);
  useLeaveWarning(isChanged);
  const save = async (wanted: Value, reason: string) => {
    try {
      const { clock } = await saveValue(pillar, wanted, reason);
      const what = isSecret ? `: ${describeValue(wanted)}` : '';
      announce(`${showName(name)} is saved${what}.`, () => restore(pillar, clock, pillar.clock));
      onSent?.();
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
      onConfirm={isChanged && type.isSettled ? (reason) => save(value, reason) : undefined}
      onCancel={onClose}
      onProposed={onSent}
      otherButton={preview}
    >
      <ValueField entry={entry} isSecret={isSecret} onChange={setEntry} />
      {!isSecret && !isChanged && (
        <Button class="is" onClick={onWantYaml}>
          Add secret fields or references
        </Button>
      )}
      {hasConflict && <Conflict pillar={pillar} />}
      {fault !== undefined && <p class="alarm">This is not JSON: {fault}.</p>}
      {respellings.slice(0, 3).map((one) => (
        <p class="alarm">
          Line {one.line}: {describeRespelling(one, isSecret)}.
        </p>
      ))}
      {type.notice}
      {isChanged && !isSecret && <Difference before={pillar} after={{ value }} />}
    </Confirm>
  );
}
