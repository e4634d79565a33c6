// A folder of another installation holds that installation's pillars, so this process must not lead with it.
import type { FolderOwnerWatch } from '@colonnade/bus';
import { LOST_DATA_PAGE, type ServiceVitals } from '@colonnade/contracts';
import type { Job } from '@colonnade/service-kit/jobs';
import { pause } from '@colonnade/service-kit/scheduling';

const POLL_MS = 1000;

/** Holds back the leader's job while the folder is foreign, and tells `health` why. */
export function onlyWithOwnFolder(
  job: Job,
  owner: FolderOwnerWatch,
  readVitals: () => Promise<ServiceVitals>,
): Job {
  const isForeign = () => owner.describeForeignFolder() !== undefined;
  return {
    ...job,
    async run(round) {
      if (isForeign()) {
        using _vitals = owner.bus.serveVitals('hook-runner', readVitals);
        while (isForeign() && !round.signal.aborted) await pause(POLL_MS, round.signal);
        return;
      }
      return await job.run(round);
    },
  };
}

export function findFolderFault(owner: FolderOwnerWatch): ServiceVitals['installation_fault'] {
  const cause = owner.describeForeignFolder();
  if (cause === undefined) return undefined;
  return {
    place: 'hook-runner',
    title: "hook-runner's folder belongs to another installation",
    detail: `It runs no hooks and serves no generations, because ${cause}. Stop it, put its real folder back or give it an empty one, and start it again. See ${LOST_DATA_PAGE}.`,
  };
}
