import { formatName, isMapping, type Value, type ValueObject } from '@colonnade/value/json';
import type { ComponentChildren } from 'preact';
import { Button } from '../../components/controls.tsx';
import { CopyButton } from '../../components/copy.tsx';
import { Modal, ReadOnlyDialogBody, RecordFieldList } from '../../components/modal.tsx';
import { formatJson } from '../../lib/values.ts';

/** A refused body may be any JSON, so no attribute can be taken for granted. */
export function formatEventAttribute(event: Value, name: string): string {
  const value = isMapping(event) ? event[name] : undefined;
  return typeof value === 'string' && value !== '' ? formatName(value) : '';
}

/** An event's ID, which opens the event, above its type. */
export function OpenEventButton({ event, onOpen }: { event: Value; onOpen: () => void }) {
  return (
    <div>
      <Button class="link mono" onClick={onOpen}>
        {formatEventAttribute(event, 'id') || '(no ID)'}
      </Button>
      <small class="below mono">{formatEventAttribute(event, 'type')}</small>
    </div>
  );
}

type DialogProps = {
  event: Value;
  facts: Record<string, string | undefined>;
  buttons?: ComponentChildren;
  onClose: () => void;
};

export function EventDialog({ event, facts, buttons, onClose }: DialogProps) {
  const title = `Event ${formatEventAttribute(event, 'id') || 'without an ID'}`;
  const fields: ValueObject = isMapping(event) ? event : { data: event };
  const { data, ...attributes } = fields;
  return (
    <Modal label={title} onClose={onClose}>
      <ReadOnlyDialogBody
        title={title}
        onClose={onClose}
        otherButton={
          <>
            <CopyButton label="Copy the event" text={() => formatJson(event, '\n')} />
            {buttons}
          </>
        }
      >
        <RecordFieldList
          rows={{
            Type: formatEventAttribute(event, 'type'),
            Subject: formatEventAttribute(event, 'subject'),
            ...facts,
          }}
        />
        {data === undefined ? <p class="faint">{explainNoData(attributes)}</p> : <Json value={data} />}
        <details open={data === undefined}>
          <summary class="is">All attributes</summary>
          <Json value={attributes} />
        </details>
      </ReadOnlyDialogBody>
    </Modal>
  );
}

function explainNoData(attributes: ValueObject): string {
  if ('data_base64' in attributes) return 'Its data is binary, and is shown below in Base64.';
  if (Object.keys(attributes).length === 0) return 'Nothing of it was kept.';
  if ('beginning' in attributes) return 'It was too large to keep, so only its beginning is shown below.';
  return 'It has no data to show. Data is not kept with a failed hook, and is withheld if the publisher has a secret in a schema or was deleted.';
}

function Json({ value }: { value: Value }) {
  return (
    <pre class="big block mono" translate={false}>
      {formatJson(value, '\n')}
    </pre>
  );
}
