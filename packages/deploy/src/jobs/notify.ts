// The job that runs `deploy notify` on each host.
import type { Installation } from '../installation.ts';
import { buildNotifySecrets } from '../notify/observe.ts';
import { buildNotifyConfig } from '../notify/schema.ts';
import type { HostJob } from './job.ts';

const SERVICE = `StateDirectory=colonnade/notify
StateDirectoryMode=0700
RuntimeDirectory=colonnade-notify
RuntimeDirectoryMode=0700
RuntimeDirectoryPreserve=yes
TimeoutStartSec=5min
# A mailer may deliver in the background.
KillMode=process
# Log what the job prints, but not every start and stop.
SyslogLevel=notice
LogLevelMax=notice
# Mailers rely on a setuid or setgid program, which NoNewPrivileges= and the settings that imply it would break.
ProtectHome=yes
ProtectSystem=full
`;

/** Counts from the previous check, so that a wrong clock changes nothing. The first one waits for a host to boot. */
const TIMER = 'OnActiveSec=1min\nOnUnitActiveSec=1min\nAccuracySec=1s\n';

export const buildNotifyJob = (site: Installation, host: string): HostJob => ({
  name: 'notify',
  host,
  args: ['deploy', 'notify'],
  timer: TIMER,
  service: SERVICE,
  isRoot: false,
  config: buildNotifyConfig(site.config),
  secrets: buildNotifySecrets(site),
});
