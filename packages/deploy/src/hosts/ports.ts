// Checks the ports of the processes that are about to be installed on a host.
import {
  getInstanceName,
  getInstancePort,
  type Installation,
  type Instance,
  listInstances,
} from '../installation.ts';
import { isNats, PORT_NAMES, type Ports } from '../parts.ts';
import type { HostSurvey } from './survey.ts';

type Port = { number: number; key: keyof Ports; isLoopback: boolean };

export function listInstancePorts(site: Installation, instance: Instance): Port[] {
  const { part } = instance;
  const extraKeys: (keyof Ports)[] = part === 'proxy' ? ['proxyPeers'] : [];
  if (isNats(part)) extraKeys.push(`${part}Monitor`);
  if (isNats(part) && site.isCluster) extraKeys.push(`${part}Routes`);
  return [
    { number: getInstancePort(site, instance), key: part, isLoopback: part === 'pillar-api' },
    ...extraKeys.map((key) => ({ number: site.ports[key], key, isLoopback: key.endsWith('Monitor') })),
  ];
}

/** Installed processes are left out, because they occupy their own ports. */
const listNewPorts = (site: Installation, host: string, { started }: HostSurvey): Port[] =>
  listInstances(site)
    .filter((instance) => instance.host === host && !started.includes(getInstanceName(instance)))
    .flatMap((instance) => listInstancePorts(site, instance));

/** `ss` prints `*` for a socket on both IPv4 and IPv6, and puts IPv6-only addresses in brackets. */
function collides({ number, isLoopback }: Port, listener: string): boolean {
  const [, address = '', port] = /^(.*?)(?:%.*)?:(\d+)$/u.exec(listener) ?? [];
  if (Number(port) !== number || address.startsWith('[')) return false;
  return !isLoopback || ['*', '0.0.0.0', '127.0.0.1'].includes(address);
}

/** Describes each port that another program already listens on. */
export function findOccupiedPorts(site: Installation, host: string, survey: HostSurvey): string[] {
  return listNewPorts(site, host, survey)
    .filter((port) => survey.listeners.some((listener) => collides(port, listener)))
    .map(({ number, key }) => {
      const [name] = Object.entries(PORT_NAMES).find(([, portKey]) => portKey === key) ?? [];
      return `port ${number} is in use on ${host}: stop the program that has it, or set ports.${name} in colonnade.yaml`;
    });
}

/** Returns a reminder of the ports to open, if the host has an active firewall and gets new processes. */
export function adviseOnFirewall(site: Installation, host: string, survey: HostSurvey): string[] {
  const ports = listNewPorts(site, host, survey).flatMap(({ number, isLoopback }) =>
    isLoopback ? [] : number,
  );
  if (survey.firewall === '' || ports.length === 0) return [];
  return [
    `${host}: ${survey.firewall} is active, and must let this machine and the other hosts reach TCP ports ${ports.toSorted((a, b) => a - b).join(', ')}. See docs/reference/colonnade-yaml.md#ports for the ports that clients and Salt masters need`,
  ];
}
