import { useEffect, useRef, useState } from 'preact/hooks';
import { callApi, type ListItem, withReasonHeader } from '../../api/client.ts';
import { refreshScreen, useAction, usePages } from '../../api/load.ts';
import { hasServicePermission } from '../../api/permissions.ts';
import { ConfirmForm } from '../../components/confirm.tsx';
import { Button, FilterInput, Time } from '../../components/controls.tsx';
import { Modal } from '../../components/modal.tsx';
import { ActionError } from '../../components/states.tsx';
import { PagedTable, Panel } from '../../components/table.tsx';
import { showToast } from '../../components/toast.tsx';
import { useDebounced } from '../../lib/debounced.ts';
import { formatAgo, formatCount, formatDateTime } from '../../lib/format.ts';
import { focusOn } from '../../lib/keyboard.ts';
import { route } from '../../lib/router.ts';
import { EventDialog, formatEventAttribute, OpenEventButton } from './event.tsx';
import { describeServiceManagers } from './inboxes.ts';

type DeadLetter = ListItem<'GET /services/:id/dead-letters'>;
/** One letter, or all that were counted when the newest had the number `upTo`. */
type LetterSelection = DeadLetter | { upTo: number; count: number };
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
  const search = useDebounced(route.value.query.q?.trim()) || undefined;
  const query = { search, order: 'newest', limit: LETTER_PAGE_SIZE } as const;
  const letters = usePages(
    async (cursor, signal) => {
      const page = await callApi('GET /services/:id/dead-letters', {
        params: { id },
        query: { ...query, cursor },
        signal,
      });
      return { ...page, items: page.items.map((letter) => ({ ...letter, total: page.total })) };
    },
    [id, search],
  );
  // A new count means new letters. Unlike a new query, this keeps the pages that have been loaded.
  const shownCount = useRef(count);
  useEffect(() => {
    if (shownCount.current !== count) letters.retry();
    shownCount.current = count;
  }, [count]);
  const newest = search === undefined && !letters.isStale ? letters.data?.[0] : undefined;
  const all = newest && { upTo: newest.number, count: newest.total };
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
        Redeliver{'upTo' in choice && ' all'}
      </Button>
      <Button label={name && `Discard ${name}`} onClick={() => setDialog({ discarded: choice })}>
        Discard{'upTo' in choice && ' all'}…
      </Button>
    </div>
  );
  const tools = (
    <>
      <FilterInput label="Find a dead letter" />
      {all && all.count > 1 && renderButtons(all)}
    </>
  );
  return (
    <Panel title="Dead letters" count={count} tools={tools}>
      <p class="faint">
        Every attempt to deliver these events failed. Fix the subscriber, and then redeliver them.
      </p>
      <ActionError error={action.error} />
      <PagedTable
        title="Dead letters"
        noun="dead letter"
        pages={letters}
        isFiltered={search !== undefined}
        empty="None."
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
  const title = `Discard ${'upTo' in choice ? formatCount(choice.count, 'dead letter') : formatEventAttribute(choice.event, 'id')}?`;
  return (
    <Modal label={title} onClose={onClose}>
      <ConfirmForm
        title={title}
        action="Discard"
        onConfirm={(reason) => resolveDeadLetters('discard', service, choice, reason).then(onClose)}
        onCancel={onClose}
      >
        <p>
          <b>{service}</b> will never receive {'upTo' in choice ? 'these events' : 'this event'}. You can’t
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
  const body = 'upTo' in choice ? { up_to: BigInt(choice.upTo) } : { number: BigInt(choice.number) };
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
