// A revocation names only an enrollment's ID, so its service is recorded in order to tell which team may revoke it.
import { ColonnadeError, zWorkload } from '@colonnade/contracts';
import type { KmsStateStore } from '@colonnade/keyring';
import { z } from 'zod';

const GROUP = 'enrolled-services';
const format = 'colonnade-enrolled-service/1';
const zEntry = z.strictObject({ format: z.literal(format), service: z.string().min(1) });
/** If an enrollment has no entry, its host key or unused token still names the workload. */
const OLDER_GROUPS = ['host-keys', 'enrolments'];
const zOlderEntry = z.object({ workload: zWorkload });

export type EnrolledServiceRegistry = {
  /** @throws ColonnadeError `conflict` if the ID is in use, so that nobody can claim another's enrollment */
  add(sid: string, service: string): Promise<void>;
  /** Returns undefined if the ID is unknown, or is not a service's. */
  find(sid: string): Promise<string | undefined>;
  remove(sid: string): Promise<void>;
};

export function openEnrolledServiceRegistry(state: KmsStateStore): EnrolledServiceRegistry {
  state.open(GROUP);
  const getFilePath = (sid: string) => `${GROUP}/${sid}.json`;
  const findOlderWorkload = async (sid: string) => {
    for (const group of OLDER_GROUPS) {
      const entry = await state.read(`${group}/${sid}.json`, zOlderEntry);
      if (entry !== undefined) return entry.workload;
    }
    return undefined;
  };
  return {
    async add(sid, service) {
      await state.refresh();
      const isUnused = (await findOlderWorkload(sid)) === undefined;
      if (isUnused && (await state.create(getFilePath(sid), zEntry, { format, service }))) return;
      throw new ColonnadeError('conflict', 'an enrollment with this ID already exists');
    },
    async find(sid) {
      // The ID becomes part of a file name.
      if (!/^[\w-]+$/u.test(sid)) return undefined;
      await state.refresh();
      const entry = await state.read(getFilePath(sid), zEntry);
      if (entry !== undefined) return entry.service;
      const workload = await findOlderWorkload(sid);
      return workload?.kind === 'service' ? workload.service : undefined;
    },
    remove: async (sid) => void (await state.remove(getFilePath(sid))),
  };
}
