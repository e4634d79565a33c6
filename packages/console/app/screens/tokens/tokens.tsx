import { hasPermission } from '../../api/client.ts';
import { useLoad } from '../../api/load.ts';
import { AccessDenied, Await } from '../../components/states.tsx';

/** Few users may see tokens, so this screen's code is loaded on demand. */
export function TokensScreen() {
  const loaded = useLoad(() => (hasPermission('token:read') ? import('./token-list.tsx') : undefined), []);
  if (!hasPermission('token:read')) return <AccessDenied subject="tokens" />;
  return (
    <Await loaded={loaded} subject="the tokens">
      {({ TokenList }) => <TokenList />}
    </Await>
  );
}
