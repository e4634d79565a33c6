import { DAY_MS } from '@colonnade/contracts/time';
import { formatName } from '@colonnade/value/json';
import { useMemo, useState } from 'preact/hooks';
import { callApi } from '../../api/client.ts';
import { PAGE_SIZE, readPages, useLoad } from '../../api/load.ts';
import { hasGlobalPermission } from '../../api/permissions.ts';
import { Button, FilterInput } from '../../components/controls.tsx';
import { VirtualList } from '../../components/list.tsx';
import { Await } from '../../components/states.tsx';
import { formatAgo, formatCount, formatShortTime } from '../../lib/format.ts';
import { formatRoles } from '../../lib/roles.ts';
import { route } from '../../lib/router.ts';
import { CreateToken } from './create.tsx';
import { isCurrentToken, type Token, TokenDialog } from './token-dialog.tsx';

const EXPIRY_WARNING_MS = 14 * DAY_MS;

/** Lists API tokens and sign-ins, sorted by user. */
export function TokenList() {
  const loaded = useLoad(async (signal) => {
    const tokens = await readPages((cursor) =>
      callApi('GET /tokens', { query: { cursor, limit: PAGE_SIZE }, signal }),
    );
    return tokens.sort((a, b) => a.sub.localeCompare(b.sub) || a.created_at.localeCompare(b.created_at));
  }, []);
  const [chosen, setChosen] = useState<Token>();
  const [isCreating, setCreating] = useState(false);
  const searchTerm = route.value.query.q?.trim().toLowerCase() ?? '';
  const rows = useMemo(
    () =>
      loaded.data?.filter((token) =>
        `${token.id} ${token.sub} ${formatRoles(token)}`.toLowerCase().includes(searchTerm),
      ),
    [loaded.data, searchTerm],
  );
  return (
    <div class="page">
      <div class="title">
        <h1>Tokens</h1>
        {loaded.data && <p class="facts">{formatCount(loaded.data.length, 'token')}</p>}
        <div class="tools spaced">
          <FilterInput label="Filter by user or role" />
          {hasGlobalPermission('token:write') && (
            <Button onClick={() => setCreating(true)}>New token…</Button>
          )}
        </div>
      </div>
      <div class="table wide">
        <div class="machine token head">
          <span>User</span>
          <span>Roles</span>
          <span>Created</span>
          <span>Last used</span>
          <span>Expiry</span>
        </div>
        <Await loaded={{ ...loaded, data: rows }} subject="the tokens">
          {(tokens) =>
            tokens.length === 0 ? (
              <p class="none">No tokens match this filter.</p>
            ) : (
              <VirtualList isPrimary label="Tokens" rows={tokens} onOpen={setChosen}>
                {(token) => <TokenLine token={token} />}
              </VirtualList>
            )
          }
        </Await>
      </div>
      {chosen && <TokenDialog token={chosen} onClose={() => setChosen(undefined)} />}
      {isCreating && <CreateToken onClose={() => setCreating(false)} />}
    </div>
  );
}

function TokenLine({ token }: { token: Token }) {
  const { sub, identity, made_by, created_at, last_used_at } = token;
  return (
    <div class="machine token">
      <b>
        {formatName(sub)} {identity && <small class="kind">sign-in</small>}{' '}
        {isCurrentToken(token) && <small class="kind">in use here</small>}
      </b>
      <span>{formatRoles(token)}</span>
      <span>
        {formatShortTime(created_at)} {made_by && `by ${formatName(made_by.subject)}`}
      </span>
      <span>{last_used_at ? formatAgo(last_used_at) : 'never used'}</span>
      <Expiry {...token} />
    </div>
  );
}

function Expiry({ expires_at, identity }: Token) {
  if (expires_at === null) return <span>never expires</span>;
  const remainingMs = Date.parse(expires_at) - Date.now();
  if (remainingMs <= 0) return <span class="was">expired {formatShortTime(expires_at)}</span>;
  // Sign-ins are short-lived by design, so their expiry is not flagged.
  const isSoon = remainingMs < EXPIRY_WARNING_MS && identity === undefined;
  return <span class={isSoon ? 'urgent' : undefined}>expires {formatShortTime(expires_at)}</span>;
}
