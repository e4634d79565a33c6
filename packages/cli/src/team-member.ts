import type { Session } from './session.ts';

/** Whether the caller has a role in a team. This only decides how to word a message, so a failed request means no. */
export async function isTeamMember({ api }: Pick<Session, 'api'>): Promise<boolean> {
  try {
    const { team_roles = [] } = await api().call('GET /whoami');
    return team_roles.length > 0;
  } catch {
    return false;
  }
}
