// Asks a host about its system, programs and ports, in one SSH session.
import { isIP } from 'node:net';
import type { Installation } from '../installation.ts';
import { SHIPPED_PROGRAMS_ROOT } from '../shipped/pins.ts';
import { STARTED_DIGESTS_DIR } from './install.ts';
import type { HostSystem } from './install-commands.ts';
import { runOnHost } from './shell.ts';

export type HostSurvey = {
  system: HostSystem;
  kernel: string;
  /** The first line of each program's version output. It is empty if the program is missing. */
  programs: Readonly<Record<string, string>>;
  /** The IPv4 address of each named host, as this host resolves it. */
  addresses: ReadonlyMap<string, string>;
  /** The folders in `SHIPPED_PROGRAMS_ROOT`. */
  runtimes: readonly string[];
  /** Whether the host has libatomic, which our Node.js needs and a minimal system lacks. */
  hasLibatomic: boolean;
  /** Whether systemd is running. It may be installed but unused, as under WSL. */
  runsSystemd: boolean;
  /** The names of the processes that `apply` has installed. */
  started: readonly string[];
  /** The TCP listeners as `ADDRESS:PORT`, in the notation of `ss`. Empty if the host has no `ss`. */
  listeners: readonly string[];
  /** The name of the active firewall, or an empty string. */
  firewall: string;
};

const VERSION_FLAGS: Readonly<Record<string, string>> = { haproxy: '-v', 'docker compose': 'version' };

export const getVersionFlag = (program: string): string => VERSION_FLAGS[program] ?? '--version';

const SURVEY_COMMANDS = {
  system: `for f in /usr/lib/os-release /etc/os-release; do [ ! -r $f ] || . $f; done; echo "$(uname -m) $ID $VERSION_ID"`,
  kernel: 'uname -r',
  runtimes: `ls ${SHIPPED_PROGRAMS_ROOT} | tr '\\n' ' '`,
  libatomic: 'PATH=$PATH:/usr/sbin:/sbin ldconfig -p | grep -F libatomic.so.1',
  systemd: 'ls -d /run/systemd/system',
  started: `ls ${STARTED_DIGESTS_DIR} | tr '\\n' ' '`,
  listeners: `ss -Hltn | while read -r state received sent address rest; do printf '%s ' "$address"; done`,
  firewall: `if LC_ALL=C ufw status | grep -q '^Status: active'; then echo ufw; fi
for unit in firewalld nftables; do if systemctl is-active --quiet $unit; then echo $unit; fi; done`,
};

export const extractDottedNumber = (text = ''): string | undefined => /\d[\d.]*/u.exec(text)?.[0];

/** @throws ColonnadeError `unavailable` */
export async function surveyHost(
  site: Installation,
  host: string,
  programs: readonly string[],
): Promise<HostSurvey> {
  const names = site.hosts.filter((name) => !isIP(name));
  const commands = [
    ...Object.entries(SURVEY_COMMANDS),
    ...programs.map((program) => [program, `${program} ${getVersionFlag(program)}`]),
    ...names.map((name) => [`address of ${name}`, `getent ahostsv4 ${name} | sort`]),
  ];
  const script = commands.map(([, command]) => `echo ":$( (${command}) 2>/dev/null | head -n 1)"`);
  const lines = (await runOnHost(site, host, script.join('\n'))).split('\n');
  const getOutput = (topic: string) =>
    lines[commands.findIndex(([candidate]) => candidate === topic)]?.slice(1) ?? '';
  const getFields = (topic: string): string[] => getOutput(topic).match(/\S+/gu) ?? [];
  const [machine = '', id = '', version = ''] = getFields('system');
  const addresses = names.flatMap((name) => {
    const address = extractDottedNumber(getOutput(`address of ${name}`));
    return address === undefined ? [] : [[name, address] as const];
  });
  return {
    system: { id, version, machine },
    kernel: getOutput('kernel'),
    programs: Object.fromEntries(programs.map((program) => [program, getOutput(program)])),
    addresses: new Map(addresses),
    runtimes: getFields('runtimes'),
    hasLibatomic: getOutput('libatomic') !== '',
    runsSystemd: getOutput('systemd') !== '',
    started: getFields('started'),
    listeners: getFields('listeners'),
    firewall: getOutput('firewall'),
  };
}
