import type { ApiClient } from '@colonnade/embedded';
import type { Value } from '@colonnade/value';

/** Creates a secret that pillar trees can look up. */
export async function createLookupSecret(
  api: ApiClient,
  name: string,
  outline: Value,
  target: Record<string, string> = { tgt_type: 'root' },
) {
  const body = { ...target, name: `colonnade_secret/${name}`, outline, hidden: true };
  const { pid } = (await api.call('POST', '/pillars', body)).value as { pid: string };
  return {
    pid,
    async rotate(text: string) {
      const etag = (await api.call('GET', `/pillars/${pid}`)).headers.get('etag') ?? '';
      await api.call(
        'PUT',
        `/pillars/${pid}/outline`,
        { outline: { '!secret': text } },
        { 'if-match': etag },
      );
    },
  };
}
