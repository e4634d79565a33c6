import type { ApiClient } from '@colonnade/embedded';

/**
 * Returns true if no generation is running or due.
 * @throws while pillar-api cannot reach hook-runner
 */
export async function areGenerationsIdle(api: ApiClient): Promise<boolean> {
  const { value } = await api.call('GET', '/generations/current');
  const { running, is_due } = value as { running: unknown; is_due: boolean };
  return running === null && !is_due;
}
