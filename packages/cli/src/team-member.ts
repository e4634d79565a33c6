import type { Session } from './session.ts';

/** Whether the caller has a role in a team. This only decides how to word a message, so a failed request means no. */
export async function isTeamMember({ api }: Pick<Session, 'api'>): Promise<boolean> {
  const caller = await api()
    .call('GET /whoami')
    .catch(() => undefined);
  return (caller?.team_roles?.length ?? 0) > 0;
}
