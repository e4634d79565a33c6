import { useState } from 'preact/hooks';
import { callApi, type ListItem, withReasonHeader } from '../../api/client.ts';
import { refreshScreen, useAction, usePages } from '../../api/load.ts';
import { hasServicePermission } from '../../api/permissions.ts';
import { ConfirmForm } from '../../components/confirm.tsx';
import { Button, Time } from '../../components/controls.tsx';
import { Modal } from '../../components/modal.tsx';
import { ActionError, Await } from '../../components/states.tsx';
import { Panel, Table } from '../../components/table.tsx';
import { showToast } from '../../components/toast.tsx';
import { formatAgo, formatCount, formatDateTime } from '../../lib/format.ts';
import { focusOn } from '../../lib/keyboard.ts';
import { EventDialog, formatEventAttribute, OpenEventButton } from './event.tsx';
import { describeServiceManagers } from './inboxes.ts';

type DeadLetter = ListItem<'GET /services/:id/dead-letters'>;
type LetterSelection = DeadLetter | 'all';
type Props = { service: string; count: number };

const LETTER_PAGE_SIZE = '20';

/** The events that a subscriber never acknowledged. */
export function DeadLetters({ service, count }: Props) {
  if (count > 0 && hasServicePermission('service:write', service))
    return <Letters service={service} count={count} />;
  return (
    <Panel title="Dead letters" count={count}>
      <p class="faint">
        {count === 0
          ? 'None. An event becomes a dead letter when every attempt to deliver it has failed.'
          : `Your role does not cover dead letters. ${describeServiceManagers(service)} can read, redeliver and discard them.`}
      </p>
    </Panel>
  );
}

function Letters({ service: id, count }: Props) {
  const letters = usePages(
    (cursor, signal) =>
      callApi('GET /services/:id/dead-letters', {
        params: { id },
        query: { cursor, limit: LETTER_PAGE_SIZE },
        signal,
      }),
    [id, count],
  );
  const action = useAction();
  const [{ openLetter, discarded }, setDialog] = useState<{
    openLetter?: DeadLetter;
    discarded?: LetterSelection;
  }>({});
  const close = () => setDialog({});
  const redeliver = (choice: LetterSelection) => {
    close();
    action.run(() => resolveDeadLetters('replay', id, choice));
  };
  const renderButtons = (choice: LetterSelection, name?: string) => (
    <div class="row verdicts">
      <Button label={name && `Redeliver ${name}`} onClick={() => redeliver(choice)}>
        Redeliver{choice === 'all' && ' all'}
      </Button>
      <Button label={name && `Discard ${name}`} onClick={() => setDialog({ discarded: choice })}>
        Discard{choice === 'all' && ' all'}…
      </Button>
    </div>
  );
  return (
    <Panel title="Dead letters" count={count} tools={count > 1 && renderButtons('all')}>
      <p class="faint">
        Every attempt to deliver these events failed. Fix the subscriber, and then redeliver them.
      </p>
      <ActionError error={action.error} />
      <Await loaded={letters} subject="the dead letters">
        {(rows) => (
          <Table
            title="Dead letters"
            rows={rows}
            columns={{
              Event: (letter) => (
                <OpenEventButton event={letter.event} onOpen={() => setDialog({ openLetter: letter })} />
              ),
              Reason: (letter) => <span class="urgent">{letter.reason}</span>,
              Attempts: (letter) => letter.attempts,
              Failed: (letter) => <Time at={letter.stored_at} format={formatAgo} />,
              Actions: (letter) => renderButtons(letter, formatEventAttribute(letter.event, 'id')),
            }}
          />
        )}
      </Await>
      {letters.loadMore && <Button onClick={letters.loadMore}>Show more</Button>}
      {openLetter && (
        <EventDialog
          event={openLetter.event}
          facts={{ Failed: formatDateTime(openLetter.stored_at), Reason: openLetter.reason }}
          buttons={renderButtons(openLetter)}
          onClose={close}
        />
      )}
      {discarded && <Discard service={id} choice={discarded} onClose={close} />}
    </Panel>
  );
}

function Discard({
  service,
  choice,
  onClose,
}: {
  service: string;
  choice: LetterSelection;
  onClose: () => void;
}) {
  const title = `Discard ${choice === 'all' ? 'all dead letters' : formatEventAttribute(choice.event, 'id')}?`;
  return (
    <Modal label={title} onClose={onClose}>
      <ConfirmForm
        title={title}
        action="Discard"
        onConfirm={(reason) => resolveDeadLetters('discard', service, choice, reason).then(onClose)}
        onCancel={onClose}
      >
        <p>
          <b>{service}</b> will never receive {choice === 'all' ? 'these events' : 'this event'}. You can’t
          undo this.
        </p>
      </ConfirmForm>
    </Modal>
  );
}

/** Reloads the list even after a failure, because someone else may have dealt with the letter. @throws ApiError */
async function resolveDeadLetters(
  action: 'replay' | 'discard',
  id: string,
  choice: LetterSelection,
  reason = '',
): Promise<void> {
  const body = choice === 'all' ? {} : { number: BigInt(choice.number) };
  const request = { params: { id }, body, headers: withReasonHeader(reason) };
  const { count } = await callApi(`POST /services/:id/dead-letters/${action}`, request).finally(
    refreshScreen,
  );
  const eventCount = formatCount(count, 'event');
  showToast(
    action === 'replay' ? `Put ${eventCount} back in the inbox of ${id}.` : `Discarded ${eventCount}.`,
  );
  // The button is about to disappear with its row.
  focusOn('main');
}
