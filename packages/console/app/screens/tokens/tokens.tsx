import { may } from '../../api/client.ts';
import { useLoad } from '../../api/load.ts';
import { Await, NotCovered } from '../../parts/states.tsx';

/** Few users may see tokens, so this screen's code is loaded on demand. */
export function Tokens() {
  const loaded = useLoad(() => (may('token:read') ? import('./token-list.tsx') : undefined), []);
  if (!may('token:read')) return <NotCovered what="tokens" />;
  return (
    <Await loaded={loaded} what="the tokens">
      {({ TokenList }) => <TokenList />}
    </Await>
  );
}
