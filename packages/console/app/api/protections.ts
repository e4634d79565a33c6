import type { ProposalView } from '@colonnade/contracts';
import { call, isAdmin, seesEstate, user } from './client.ts';
import { PAGE_ROWS, readPages } from './load.ts';

// What the console offers where the API does not say it. The API still decides.

/** Whether the user may write in an emergency past all these protections. */
export async function mayOverride(ids: readonly string[]): Promise<boolean> {
  if (isAdmin()) return true;
  const found = await readProtections(ids);
  return found.length > 0 && found.every((one) => one?.on_call.some(isUser));
}

/** The approvers at the time of the emergency count. They are unknown if its protection is gone, or if it changed one. */
export async function mayAcknowledge({ author, protections, changes }: ProposalView): Promise<boolean> {
  if (protections.length === 0) return isAdmin();
  if (isUser(author) || !seesEstate()) return false;
  if (changes.some(({ kind }) => kind === 'protection')) return true;
  return (await readProtections(protections)).some((one) => one?.approvers.some(isUser) ?? true);
}

export function isUser(sub: string): boolean {
  return sub === user.value?.sub;
}

/** One that cannot be read is undefined. */
async function readProtections(ids: readonly string[]) {
  const all = await readPages((cursor) =>
    call('GET /protections', { query: { cursor, limit: PAGE_ROWS } }),
  ).catch(() => []);
  return ids.map((id) => all.find((one) => one.id === id));
}
