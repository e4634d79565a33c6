import { may } from '../../api/client.ts';
import { useLoad } from '../../api/load.ts';
import { Await, NotCovered } from '../../parts/states.tsx';

/** Few users may see tokens, so the screen is loaded only for them. */
export function Tokens() {
  const loaded = useLoad(() => (may('token:read') ? import('./token-list.tsx') : undefined), []);
  if (!may('token:read')) return <NotCovered what="tokens" />;
  return (
    <Await loaded={loaded} what="the tokens">
      {({ TokenList }) => <TokenList />}
    </Await>
  );
}
