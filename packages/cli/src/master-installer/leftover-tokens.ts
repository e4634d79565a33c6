import type { Session } from '../session.ts';

/** An inventory token outlives its master, and works again for a new master with the same ID. */
export async function warnAboutLeftoverTokens(session: Session, master: string): Promise<void> {
  // The command has succeeded, even if its user may not list tokens.
  const tokens = await session
    .api()
    .readAll('GET /tokens', {})
    .catch(() => []);
  for (const { id, sub, inventories_of, expires_at } of tokens)
    if (inventories_of === master && (expires_at === null || Date.parse(expires_at) > Date.now()))
      session.out.note(
        `warning: the deleted master's token ${sub} can still send inventories for a new master named ${master}. To revoke it, run "colonnade token delete ${id}"`,
      );
}
