import type { OperationResponse } from '@colonnade/api-client/operations';
import { hasReceivedSecret, mergeRecipients } from '@colonnade/contracts/secret-recipients';
import { formatName } from '@colonnade/value/json';
import { useEffect, useState } from 'preact/hooks';
import { callApi } from '../../api/client.ts';
import { hasGlobalPermission } from '../../api/permissions.ts';
import { Button, Time } from '../../components/controls.tsx';
import { formatNumber } from '../../lib/format.ts';

type Exposure = Pick<OperationResponse<'GET /pillars/:pid/exposure'>, 'items' | 'gaps' | 'notes'>;
type Recipient = Exposure['items'][number];
type Search = Exposure & { finishedAt?: string; error?: Error };

const ROWS_AT_FIRST = 8;
const ROWS_PER_STEP = 500;
const NOTHING_YET: Search = { items: [], gaps: [], notes: [] };
const REASON_LABELS: Record<Recipient['why'][number], string> = {
  wrote: 'wrote it',
  revealed: 'revealed it',
  merged: 'got it in its pillar',
  'looked-up': 'looked it up',
  scope: 'had its scope',
};

/**
 * Shows who got a secret. A search can read the whole audit log, so it runs only on request, and says when it ran
 * instead of following changes.
 */
export function RecipientsPanel({ pid }: { pid: string }) {
  const [attempt, setAttempt] = useState(0);
  if (!hasGlobalPermission('audit:read')) return null;
  const start = () => setAttempt(attempt + 1);
  return (
    <section class="access" aria-label="Who got it">
      <h3>Who got it</h3>
      {attempt === 0 ? (
        <Button onClick={start}>Search the audit log</Button>
      ) : (
        <Recipients key={attempt} pid={pid} restart={start} />
      )}
    </section>
  );
}

function useSearch(pid: string): Search {
  const [search, setSearch] = useState(NOTHING_YET);
  useEffect(() => {
    const controller = new AbortController();
    const { signal } = controller;
    const readAllPages = async () => {
      let cursor: string | undefined;
      do {
        const page = await callApi('GET /pillars/:pid/exposure', {
          params: { pid },
          query: { cursor },
          signal,
        });
        setSearch(({ items, gaps, notes }) => ({
          items: mergeRecipients([...items, ...page.items]),
          gaps: [...new Set([...gaps, ...page.gaps])],
          notes: [...new Set([...notes, ...page.notes])],
          finishedAt: page.next_cursor === null ? new Date().toISOString() : undefined,
        }));
        cursor = page.next_cursor ?? undefined;
      } while (cursor !== undefined);
    };
    readAllPages().catch((error: Error) => signal.aborted || setSearch((found) => ({ ...found, error })));
    return () => controller.abort();
  }, [pid]);
  return search;
}

function Recipients({ pid, restart }: { pid: string; restart: () => void }) {
  const { items, gaps, notes, finishedAt, error } = useSearch(pid);
  const isSearching = finishedAt === undefined && error === undefined;
  return (
    <>
      {isSearching && <p role="status">Still searching, so these lists are incomplete.</p>}
      {error && (
        <p class="access-warning" role="alert">
          The search failed, so these lists are incomplete: {error.message}.
        </p>
      )}
      {gaps.map((gap) => (
        <p key={gap} class="access-warning">
          {gap}
        </p>
      ))}
      {(items.length > 0 || finishedAt !== undefined) && (
        <>
          <RecipientList title="Got it" recipients={items.filter(hasReceivedSecret)} />
          <RecipientList
            title="Could have got it"
            recipients={items.filter((item) => !hasReceivedSecret(item))}
          />
        </>
      )}
      {notes.length > 0 && <p class="faint">{notes.join(' ')}</p>}
      {finishedAt !== undefined && (
        <p class="faint">
          Searched <Time at={finishedAt} />. Later requests are not included.
        </p>
      )}
      {!isSearching && <Button onClick={restart}>Search again</Button>}
    </>
  );
}

function RecipientList({ title, recipients }: { title: string; recipients: readonly Recipient[] }) {
  const [limit, setLimit] = useState(ROWS_AT_FIRST);
  const hiddenCount = recipients.length - limit;
  return (
    <section aria-label={title}>
      <h4>
        {title} <small>{recipients.length === 0 ? 'none found' : formatNumber(recipients.length)}</small>
      </h4>
      {recipients.slice(0, limit).map(({ kind, name, why, last_at, enrollment, is_deleted }) => (
        <div key={`${kind} ${name} ${enrollment}`} class="access-entry">
          <span class="faint">{kind}</span>
          <span>
            {formatName(name)} {is_deleted && <span class="faint">deleted or renamed</span>}
          </span>
          <span class="faint">
            {why.map((reason) => REASON_LABELS[reason]).join(', ')}
            {enrollment && ` with the enrollment ${enrollment}`}
            {last_at && (
              <>
                , most recently <Time at={last_at} />
              </>
            )}
          </span>
        </div>
      ))}
      {hiddenCount > 0 && (
        <Button onClick={() => setLimit(limit + ROWS_PER_STEP)}>
          Show {formatNumber(Math.min(hiddenCount, ROWS_PER_STEP))} more
        </Button>
      )}
    </section>
  );
}
