import { ACCESS_KIND_LABELS, ACCESS_LIST_TITLES } from '@colonnade/contracts/access-text';
import { formatName } from '@colonnade/value/json';
import { useState } from 'preact/hooks';
import { callApi } from '../../api/client.ts';
import { useLoad } from '../../api/load.ts';
import { hasGlobalPermission, isOwnedByTeam } from '../../api/permissions.ts';
import { Button } from '../../components/controls.tsx';
import { Await } from '../../components/states.tsx';
import { formatNumber } from '../../lib/format.ts';

const ROWS_AT_FIRST = 8;

const fetchAccess = (pid: string, signal: AbortSignal) =>
  callApi('GET /pillars/:pid/access', { params: { pid }, signal });
type AccessList = Awaited<ReturnType<typeof fetchAccess>>['minions'];

/** Shows who can obtain a secret. It loads only on request, because the answer may take a scan of every minion. */
export function AccessPanel({ pid, pillarenv }: { pid: string; pillarenv: string }) {
  const [isOpen, setOpen] = useState(false);
  if (!hasGlobalPermission('token:read') && !isOwnedByTeam(pillarenv)) return null;
  return (
    <section class="access" aria-label="Who can read it">
      <h3>Who can read it</h3>
      {isOpen ? <AccessLists pid={pid} /> : <Button onClick={() => setOpen(true)}>Check access</Button>}
    </section>
  );
}

function AccessLists({ pid }: { pid: string }) {
  const loaded = useLoad((signal) => fetchAccess(pid, signal), [pid]);
  return (
    <Await loaded={loaded} subject="who can read it">
      {(access) => (
        <>
          {access.warnings.map((warning) => (
            <p key={warning} class="access-warning">
              {warning}
            </p>
          ))}
          {ACCESS_LIST_TITLES.map(([name, title]) => (
            <Entries key={name} title={title} list={access[name]} />
          ))}
        </>
      )}
    </Await>
  );
}

function Entries({ title, list: { count, withheld, cut, entries } }: { title: string; list: AccessList }) {
  const [showsAll, setShowsAll] = useState(false);
  const shown = showsAll ? entries : entries.slice(0, ROWS_AT_FIRST);
  return (
    <div>
      <h4>
        {title} <small>{count === 0 ? 'none' : formatNumber(count)}</small>
      </h4>
      {shown.map(({ kind, name, team, token_id, reason }) => (
        <div key={`${kind} ${name} ${token_id} ${reason}`} class="access-entry">
          <span class="faint">{ACCESS_KIND_LABELS[kind]}</span>
          <span title={token_id}>
            {formatName(name)} {team && <span class="faint">team {team}</span>}
          </span>
          <span class="faint">{reason}</span>
        </div>
      ))}
      {shown.length < entries.length && (
        <Button onClick={() => setShowsAll(true)}>
          Show {formatNumber(entries.length - shown.length)} more
        </Button>
      )}
      {cut > 0 && <p class="faint">The list is too long, so {formatNumber(cut)} more are left out.</p>}
      {withheld > 0 && (
        <p class="faint">{formatNumber(withheld)} outside your team, which only an auditor can list.</p>
      )}
    </div>
  );
}
