import { showName } from '@colonnade/value/json';
import { call, type Item } from '../../api/client.ts';
import { refresh, useAction, usePages } from '../../api/load.ts';
import { mayEverywhere } from '../../api/rights.ts';
import { formatCount } from '../../lib/format.ts';
import { focusOn } from '../../lib/keyboard.ts';
import { Button, Time } from '../../parts/controls.tsx';
import { Table } from '../../parts/sheet.tsx';
import { ActionError, Await } from '../../parts/states.tsx';
import { announce } from '../../parts/toast.tsx';

type Letter = Item<'GET /services/:id/dead-letters'>;
type Props = { service: string; count: number };

/** The events that a subscriber never acknowledged. Their data is not shown, because it could contain anything. */
export function DeadLetters({ service, count }: Props) {
  return (
    <section class="sheet" aria-label="Dead letters">
      <h2>{count === 0 ? 'No dead letters' : formatCount(count, 'dead letter')}</h2>
      {count === 0 && (
        <p class="faint">An event becomes a dead letter when every attempt to deliver it has failed.</p>
      )}
      {count > 0 &&
        (mayEverywhere('service:write') ? (
          <Letters service={service} count={count} />
        ) : (
          <p class="faint">Your role does not cover dead letters. An admin can list and redeliver them.</p>
        ))}
    </section>
  );
}

function Letters({ service: id, count }: Props) {
  const letters = usePages(
    (cursor, signal) => call('GET /services/:id/dead-letters', { params: { id }, query: { cursor }, signal }),
    [id, count],
  );
  const action = useAction();
  const redeliver = async (letter: Letter) => {
    const body = { number: BigInt(letter.number) };
    const queued = await call('POST /services/:id/dead-letters/replay', { params: { id }, body });
    announce(
      queued.count > 0 ? `The event is back in the inbox of ${id}.` : 'That dead letter no longer exists.',
    );
    // The button is about to disappear with its row.
    focusOn('main');
    refresh();
  };
  return (
    <Await loaded={letters} what="the dead letters">
      {(rows) => (
        <>
          <Table
            title="Dead letters"
            rows={rows}
            columns={{
              Event: (one) => attributeOf(one, 'type'),
              ID: (one) => <code>{attributeOf(one, 'id')}</code>,
              Since: (one) => <Time at={one.stored_at} />,
              Attempts: (one) => one.attempts,
              Reason: (one) => showName(one.reason ?? ''),
              Action: (one) => (
                <Button
                  label={`Redeliver ${attributeOf(one, 'id')}`}
                  onClick={() => action.run(() => redeliver(one))}
                >
                  Redeliver
                </Button>
              ),
            }}
          />
          <ActionError error={action.error} />
          {letters.more && <Button onClick={letters.more}>Show more</Button>}
        </>
      )}
    </Await>
  );
}

function attributeOf({ event }: Letter, name: 'type' | 'id'): string {
  return showName(String((event as Record<string, unknown> | null)?.[name] ?? ''));
}
