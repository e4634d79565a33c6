const listNames = (prefix: string, length: number) =>
  Array.from({ length }, (_, index) => `${prefix}${index}`);

/**
 * Returns grains of about the size and shape that a Linux minion sends. Without `saltversion`, the module takes a
 * request for a runner's, and skips the inventory and its note of lookups.
 */
export function buildGrains(minion: string) {
  const ipv4 = { lo: ['127.0.0.1'], eth0: ['192.0.2.10'] };
  const ipv6 = { lo: ['::1'], eth0: ['2001:db8::10', 'fe80::10'] };
  return {
    id: minion,
    saltversion: '3008.4',
    fqdn: minion,
    host: minion.split('.')[0],
    domain: 'example',
    os: 'Debian',
    os_family: 'Debian',
    osrelease: '13',
    oscodename: 'trixie',
    osarch: 'amd64',
    kernel: 'Linux',
    kernelrelease: '6.12.0-1-amd64',
    cpuarch: 'x86_64',
    cpu_flags: listNames('flag_', 130),
    num_cpus: 4,
    mem_total: 16_000,
    virtual: 'kvm',
    ipv4: Object.values(ipv4).flat(),
    ipv6: Object.values(ipv6).flat(),
    ip4_interfaces: ipv4,
    ip6_interfaces: ipv6,
    kernelparams: listNames('parameter_', 8).map((name) => [name, '1']),
    pythonpath: listNames('/opt/saltstack/salt/lib/', 6),
    roles: ['web'],
    ...Object.fromEntries(listNames('other_', 60).map((name) => [name, 'text'])),
  };
}
