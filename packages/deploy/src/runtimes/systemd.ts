import path from 'node:path';
import { buildHostsFile, HOSTS_FILE } from '../config/hosts-file.ts';
import { getTpmFileName, listTpmFiles, TPM_DIR, TPM_FAILURE_FILE } from '../config/root-key.ts';
import {
  getExtraInstanceEnv,
  getInstanceName,
  getStateDir,
  getUnixAccountOwner,
  type Installation,
  type Instance,
  shouldStopWithSigkill,
} from '../installation.ts';
import { getConfigDir, isService, type Part, THIRD_PARTY_SERVERS } from '../parts.ts';
import { SHIPPED_PROGRAMS_ROOT } from '../shipped/pins.ts';
import { type HostRuntime, TRIAL_RUN_DIR } from './runtime.ts';

const getUnitName = (name: string) => `colonnade-${name}.service`;
const getUnitPath = (name: string) => `/etc/systemd/system/${getUnitName(name)}`;

const TPM_CHECK = 'tpm-check';
export const TPM_CHECK_UNIT_FILE = getUnitPath(TPM_CHECK);

const TRIAL_UNIT = 'colonnade-trial.service';
/** Appended to a part's unit. If a setting appears twice, the later line wins. */
const renderTrialSection = (part: Part) => `[Service]
Type=oneshot
Restart=no
BindReadOnlyPaths=${TRIAL_RUN_DIR}/config:${getConfigDir(part)}
StandardOutput=file:${TRIAL_RUN_DIR}/output
StandardError=file:${TRIAL_RUN_DIR}/errors
`;
/** If the script printed no error, systemd failed to start it, so show the journal instead. */
const RUN_TRIAL_SCRIPT = `if ! systemctl start ${TRIAL_UNIT} 2>/dev/null; then
  grep -s . ${TRIAL_RUN_DIR}/errors >&2 || journalctl --no-pager -o cat -n 4 -u ${TRIAL_UNIT} >&2
  systemctl reset-failed ${TRIAL_UNIT}; exit 1
fi
cat ${TRIAL_RUN_DIR}/output`;

/** One unit and one account for each part. */
export function createSystemdRuntime(site: Installation, host: string): HostRuntime {
  const getUser = (part: Part) => `colonnade-${getUnixAccountOwner(site, part)}`;
  const renderSysusersLine = (part: Part) => `u ${getUser(part)} - Colonnade ${getStateDir(site, part)}`;
  return {
    files(process, releaseDir) {
      const { part } = process;
      const unit = renderUnit(site, { ...process, host }, getUser(part), isService(part) ? releaseDir : '/');
      const hasTpm = part === 'crypto-kms' && site.config.root_key?.tpm;
      return {
        [getUnitPath(getInstanceName(process))]: hasTpm
          ? `${unit}\n[Unit]\nWants=${getUnitName(TPM_CHECK)}\n`
          : unit,
        ...(hasTpm && { [TPM_CHECK_UNIT_FILE]: renderTpmCheckUnit(site) }),
        [`/etc/sysusers.d/${getUser(part)}.conf`]: `${renderSysusersLine(part)}\n`,
      };
    },
    owner: (part) => `${getUser(part)}:${getUser(part)}`,
    load: (part) => `systemd-sysusers ${getUser(part)}.conf`,
    restart: (name) =>
      `systemctl enable --quiet ${getUnitName(name)}; systemctl restart ${getUnitName(name)}`,
    signal: (name, signal) => `systemctl kill --signal ${signal} ${getUnitName(name)}`,
    isRunning: (name) => `systemctl is-active --quiet ${getUnitName(name)}`,
    readPid: (name) =>
      `! systemctl is-active --quiet ${getUnitName(name)} || systemctl show --property MainPID --value ${getUnitName(name)}`,
    kill: (name) => `systemctl kill --signal KILL ${getUnitName(name)}`,
    start: (name) => `systemctl start ${getUnitName(name)}`,
    stop: (name) => `systemctl stop ${getUnitName(name)}`,
    remove: (name) =>
      `if [ -e ${getUnitPath(name)} ]; then systemctl disable --quiet --now ${getUnitName(name)} || [ ! -e ${getUnitPath(name)} ]; rm -f ${getUnitPath(name)}; fi`,
    runNode: () => `for bin in ${SHIPPED_PROGRAMS_ROOT}/node-*/bin; do PATH=$bin:$PATH; done
TMPDIR=/var/tmp exec node -`,
    runShell: (part, releaseDir) =>
      `(cd ${releaseDir} && exec setpriv --reuid=${getUser(part)} --regid=${getUser(part)} --init-groups --no-new-privs env -i PATH="$PATH" HOME=${getStateDir(site, part)} sh -e)`,
    log: (name) => `journalctl --no-pager -o cat -n 3 -t colonnade-${name}`,
    trial: (part, releaseDir) => ({
      files: {
        [`/run/systemd/system/${TRIAL_UNIT}`]:
          renderUnit(site, { part, host }, getUser(part), releaseDir) + renderTrialSection(part),
      },
      load: `echo '${renderSysusersLine(part)}' | systemd-sysusers -; systemctl daemon-reload`,
      run: RUN_TRIAL_SCRIPT,
    }),
  };
}

/** PrivateDevices=yes hides an HSM from its library, and can hide the TPM from systemd's own decryption. */
function renderDeviceSettings(site: Installation, part: Part): string {
  const { tpm, devices = [] } = site.config.root_key ?? {};
  const allowed = [...(tpm ? ['/dev/tpmrm0'] : []), ...devices];
  if (part !== 'crypto-kms' || allowed.length === 0) return 'PrivateDevices=yes';
  const loads = listTpmFiles(site).map((file) => `LoadCredentialEncrypted=${file}:${TPM_DIR}/${file}`);
  return ['DevicePolicy=closed', ...allowed.map((device) => `DeviceAllow=${device} rw`), ...loads].join('\n');
}

/** Only root can decrypt a credential, so this unit tests the TPM and leaves any failure for crypto-kms to report. */
function renderTpmCheckUnit(site: Installation): string {
  const decrypt = `systemd-creds decrypt ${TPM_DIR}/${getTpmFileName(site, 'root-key')} - 2>&1 >/dev/null`;
  const report = `echo "the TPM cannot decrypt the root key: $$errors" >${TPM_FAILURE_FILE}`;
  return `[Unit]
Description=Colonnade: regular check of the TPM
PartOf=${getUnitName('crypto-kms')}
StopWhenUnneeded=yes

[Service]
ExecStart=/bin/sh -c 'while :; do sleep 900; if errors=$$(${decrypt}); then rm -f ${TPM_FAILURE_FILE}; else ${report}; fi; done'
Restart=always
RestartSec=2
RuntimeDirectory=${path.posix.basename(path.posix.dirname(TPM_FAILURE_FILE))}
LimitCORE=0
MemorySwapMax=0
NoNewPrivileges=yes
ProtectHome=yes
ProtectSystem=full
RestrictAddressFamilies=AF_UNIX AF_NETLINK
`;
}

function renderUnit(site: Installation, instance: Instance, user: string, workdir: string): string {
  const { part, host } = instance;
  const variables = Object.entries(getExtraInstanceEnv(site, instance)).map(
    (entry) => `Environment=${entry.join('=')}\n`,
  );
  const state = getStateDir(site, part);
  const kill = shouldStopWithSigkill(site, part) ? 'KillSignal=SIGKILL\nSuccessExitStatus=SIGKILL\n' : '';
  const capabilities =
    part === 'proxy' && site.ports.proxy < 1024
      ? 'CAP_NET_BIND_SERVICE\nAmbientCapabilities=CAP_NET_BIND_SERVICE'
      : '';
  const hostsMount =
    HOSTS_FILE in buildHostsFile(site, part, host)
      ? `BindReadOnlyPaths=${getConfigDir(part)}/${HOSTS_FILE}:/etc/hosts\n`
      : '';
  return `[Unit]
Description=Colonnade: ${getInstanceName(instance)}
Wants=network-online.target
After=${['network-online.target', ...(isService(part) ? THIRD_PARTY_SERVERS.map(getUnitName) : [])].join(' ')}
RequiresMountsFor=${state}
# After a power cut, the other hosts may come much later.
StartLimitIntervalSec=0

[Service]
User=${user}
WorkingDirectory=${workdir}
${variables.join('')}ExecStart=/bin/sh -e ${getConfigDir(part)}/start
Restart=always
RestartSec=2
KillMode=mixed
${kill}TimeoutStopSec=40
SyslogIdentifier=colonnade-${getInstanceName(instance)}
UMask=0077
LimitNOFILE=65536
# A core dump or swap would hold decrypted secrets.
LimitCORE=0
MemorySwapMax=0
ProtectSystem=strict
ReadWritePaths=${state}
${hostsMount}CapabilityBoundingSet=${capabilities}
LockPersonality=yes
NoNewPrivileges=yes
${renderDeviceSettings(site, part)}
PrivateTmp=yes
ProtectClock=yes
ProtectControlGroups=yes
ProtectHome=yes
ProtectHostname=yes
ProtectKernelLogs=yes
ProtectKernelModules=yes
ProtectKernelTunables=yes
ProtectProc=invisible
RestrictAddressFamilies=AF_INET AF_INET6 AF_UNIX AF_NETLINK
RestrictNamespaces=yes
RestrictRealtime=yes
RestrictSUIDSGID=yes
SystemCallArchitectures=native
SystemCallErrorNumber=EPERM
SystemCallFilter=@system-service

[Install]
WantedBy=multi-user.target
`;
}
