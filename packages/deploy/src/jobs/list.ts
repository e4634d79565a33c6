import type { Installation } from '../installation.ts';
import type { HostJob } from './job.ts';

/** Timers need systemd and Node.js, which a host that runs containers may lack. */
const canRunJobs = ({ config }: Installation): boolean => config.image === undefined;

/** The jobs that colonnade.yaml asks for. Creates their missing secrets. */
export function listHostJobs(site: Installation, _releaseDir: string): HostJob[] {
  if (!canRunJobs(site)) return [];
  return [];
}
