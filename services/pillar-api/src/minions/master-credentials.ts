// A master's record lists only the IDs of its tokens and enrollments. Their kinds, expiries and uses are evidence, which
// can be missing, so an ID without any counts as valid.

import type { EstateStore, MasterRecord, MinionNotes } from '@colonnade/estate-store';
import type { Events } from '../telemetry.ts';
import { noteMinions, readClock } from './states/record.ts';

type Store = Pick<EstateStore, 'snapshot' | 'noteMinions' | 'getCredentials'>;
export type Credential = NonNullable<MinionNotes['credentials']>[number];

/** A use is stored at most this often. */
const USE_EVERY_MS = 300_000;

export const hasExpired = ({ expiresAtMs }: Credential): boolean =>
  expiresAtMs !== undefined && expiresAtMs < Date.now();

export async function readCredentials(
  store: Store,
  { id: master, tokenIds }: Pick<MasterRecord, 'id' | 'tokenIds'>,
): Promise<Credential[]> {
  const notes = await store.getCredentials((await readClock(store)).incarnation, tokenIds);
  return tokenIds.map((id, index) => ({ ...notes[index], master, id }));
}

/** Stores a new credential or its use. A failure is only logged, because the credential works without the note. */
export async function noteCredential(
  store: Store,
  events: Pick<Events, 'jobFailed'>,
  credential: Credential,
): Promise<void> {
  const { master, id, usedAtMs = 0 } = credential;
  try {
    const [known] = await readCredentials(store, { id: master, tokenIds: [id] });
    if (known?.usedAtMs !== undefined && usedAtMs - known.usedAtMs < USE_EVERY_MS) return;
    await noteMinions(store, { credentials: [credential] });
  } catch (thrown) {
    events.jobFailed('noteCredential', thrown);
  }
}
