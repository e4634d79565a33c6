import { formatName } from '@colonnade/value/json';
import { type ApiResponse, callApi } from '../../api/client.ts';
import { refreshScreen, useAction, useLoad } from '../../api/load.ts';
import { hasGlobalPermission } from '../../api/permissions.ts';
import { Button } from '../../components/controls.tsx';
import { ActionError, Await } from '../../components/states.tsx';
import { TableCard } from '../../components/table.tsx';
import { showToast } from '../../components/toast.tsx';
import { formatCount, formatNumber } from '../../lib/format.ts';
import { linkTo } from '../../lib/router.ts';
import { readActivityEntries } from '../activity/entries.ts';
import { EntryLine } from '../activity/entry-line.tsx';
import { OverviewListCard } from '../overview/card.tsx';

const POLL_INTERVAL_MS = 3000;

/** @param all also rewrites the policies that have not changed */
export async function startGeneration(all: boolean): Promise<void> {
  await callApi('POST /generations', { body: { all } });
  showToast('A new generation will start shortly.');
  refreshScreen();
}

/** The running generation, the buttons that start one, the latest ones, and the installed hooks. */
export function Generations() {
  const progress = useLoad((signal) => callApi('GET /generations/current', { signal }), [], POLL_INTERVAL_MS);
  return (
    <Await loaded={progress} subject="the generations">
      {(current) => (
        <>
          <div class="sheets">
            <Controls {...current} />
            <Hooks />
          </div>
          <LatestRuns last={current.last} />
        </>
      )}
    </Await>
  );
}

function Controls({ running, is_due }: ApiResponse<'GET /generations/current'>) {
  const action = useAction();
  const progressText = running?.minions
    ? `, ${formatNumber(running.done)} of ${formatCount(running.minions, 'minion')}`
    : '';
  return (
    <section class="sheet spaced">
      <h2>Policies</h2>
      <p role="status">
        {running
          ? `A generation is running: ${running.step}${progressText}.`
          : is_due
            ? 'A generation is about to start.'
            : 'No generation is running.'}
      </p>
      {hasGlobalPermission('pillar:write') ? (
        <>
          <p class="faint">
            An update compiles every minion’s policies, and writes those that have changed. Regenerating
            writes all of them.
          </p>
          <div class="row">
            <Button onClick={() => action.run(() => startGeneration(false))}>Update policies</Button>
            <Button onClick={() => action.run(() => startGeneration(true))}>Regenerate all policies</Button>
          </div>
          <ActionError error={action.error} />
        </>
      ) : (
        <p class="faint">Your role does not cover starting a generation.</p>
      )}
    </section>
  );
}

function Hooks() {
  const folders = useLoad((signal) => callApi('GET /hooks', { signal }), []);
  return (
    <Await loaded={folders} subject="the hooks">
      {({ items }) => (
        <TableCard
          title="Hooks"
          rows={items.filter(({ hooks }) => hooks.length > 0)}
          columns={{
            Event: (folder) => folder.event,
            Hooks: (folder) =>
              folder.hooks
                .map(({ name, events }) => formatName(name) + (events ? ` (only ${events.join(', ')})` : ''))
                .join(', '),
          }}
        />
      )}
    </Await>
  );
}

function LatestRuns({ last }: { last: string | null }) {
  const createLoader = (show: string) => async (signal: AbortSignal) =>
    (await readActivityEntries({ show }, undefined, signal)).items;
  const lists = [
    {
      title: 'Latest generations',
      show: 'generations',
      loaded: useLoad(createLoader('generations'), [last]),
    },
    { title: 'Latest hook runs', show: 'hooks', loaded: useLoad(createLoader('hooks'), [last]) },
  ];
  return (
    <div class="sheets single">
      {lists.map(({ title, show, loaded }) => (
        <OverviewListCard
          key={show}
          title={title}
          link={linkTo(['activity'], { show })}
          loaded={loaded}
          empty="None yet."
        >
          {(entry) => <EntryLine key={entry.id} entry={entry} hasValues={false} />}
        </OverviewListCard>
      ))}
    </div>
  );
}
