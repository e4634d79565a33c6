// Generates a pillar tree modeled on public ones: common files, a file per role, Jinja that reads grains and data
// files, and gpg values.

import { mkdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { createRandom, type Random } from '@colonnade/test-support/random';
import { stringify } from 'yaml';
import type { GpgKey } from './gpg.ts';

const ROLES = ['web', 'db', 'mail', 'proxy'];
const SITES = ['north', 'south'];
const FAMILIES = ['Debian', 'RedHat'];
const GROUPS = ['ops', 'dev', 'dba', 'audit', 'backup'];
const LETTERS = [...'abcdefghijklmnopqrstuvwxyz'];
const BASE64 = [...'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/'];
/** The number of gpg values per minion. */
export const SECRET_COUNTS = { common: 8, role: 12 };
/** These counts make a minion's pillar 100 KiB as JSON. */
const COUNTS = { users: 60, packages: 150, networks: 40, checks: 80, settings: 60, services: 36 };

const TOP = `base:
  '*':
    - users
    - packages
    - network
    - monitoring
    - credentials
${ROLES.map((role) => `  'roles:${role}':\n    - match: grain\n    - roles.${role}\n    - roles.${role}_secrets`).join('\n')}
`;

const USERS = `{% import_yaml 'data/people.yaml' as people %}
users:
{% for name, person in people.items() %}
  {{ name }}:
    fullname: {{ person.fullname }}
    uid: {{ 2000 + loop.index }}
    home: /home/{{ name }}
    shell: /bin/bash
    groups: {{ person.groups | tojson }}
    sudo: {{ 'ops' in person.groups }}
    ssh_auth:
      - {{ person.key }} {{ name }}@example.org
{% endfor %}
`;

const PACKAGES = `{% import_yaml 'data/packages.yaml' as packages %}
packages:
  manager: {{ 'apt' if grains.os_family == 'Debian' else 'dnf' }}
  pinned: {{ packages.get(grains.os_family, {}) | tojson }}
`;

const NETWORK = `{% import_yaml 'data/networks.yaml' as networks %}
{% set site = grains.get('site', 'north') %}
network:
  fqdn: {{ grains.id }}
  ntp: [ntp1.{{ site }}.example.org, ntp2.{{ site }}.example.org]
firewall:
  rules:
{% for name, network in networks.get(site, {}).items() %}
{% for port in [22, 9100] %}
    {{ name }}_{{ port }}: {source: {{ network }}, port: {{ port }}, protocol: tcp, action: accept}
{% endfor %}
{% endfor %}
`;

const renderRoleSls = (role: string) => `{% import_yaml 'data/${role}.yaml' as data %}
${role}:
  server_name: ${role}.{{ grains.get('site', 'north') }}.example.org
  services:
{% for name, service in data.items() %}
    {{ name }}:
      port: {{ 8000 + loop.index }}
      log: /var/log/${role}/{{ name }}.log
      settings: {{ service | tojson }}
{% endfor %}
firewall:
  rules:
    ${role}: {source: 0.0.0.0/0, port: 443, protocol: tcp, action: accept}
`;

/** Returns grains by minion ID, covering every role, site and operating system. */
export function buildTreeMinions(count: number): Record<string, object> {
  const minions = Array.from({ length: count }, (_, i) => {
    const cycle = Math.floor(i / ROLES.length);
    const role = ROLES[i % ROLES.length];
    const site = SITES[cycle % SITES.length];
    const id = `${role}-${i}.${site}.example.org`;
    const family = FAMILIES[(i + cycle) % FAMILIES.length];
    return [id, { id, fqdn: id, roles: [role], site, os_family: family, saltversion: '3008' }];
  });
  return Object.fromEntries(minions);
}

/** The same seed always produces the same pillars. */
export async function writePillarTree(dir: string, seed: number, gpg: GpgKey): Promise<void> {
  const random = createRandom(seed);
  const files: Record<string, string> = {
    'top.sls': TOP,
    'users.sls': USERS,
    'packages.sls': PACKAGES,
    'network.sls': NETWORK,
    ...buildDataFiles(random),
    'credentials.sls': await buildSecretsFile(random, gpg, 'credentials', SECRET_COUNTS.common),
  };
  for (const role of ROLES) {
    files[`roles/${role}.sls`] = renderRoleSls(role);
    files[`roles/${role}_secrets.sls`] = await buildSecretsFile(random, gpg, role, SECRET_COUNTS.role);
  }
  for (const [name, text] of Object.entries(files)) {
    await mkdir(path.dirname(path.join(dir, name)), { recursive: true });
    await writeFile(path.join(dir, name), text);
  }
}

function buildDataFiles(random: Random): Record<string, string> {
  const word = () => generateString(random, LETTERS, 6 + random.below(6));
  const withRandomKeys = (count: number, createValue: () => unknown) =>
    Object.fromEntries(Array.from({ length: count }, () => [word(), createValue()]));
  const withKeys = (keys: readonly string[], createValue: () => unknown) =>
    Object.fromEntries(keys.map((key) => [key, createValue()]));
  const person = () => ({
    fullname: `${word()} ${word()}`,
    groups: ['users', ...random.pickSome(GROUPS, 3)],
    key: `ssh-rsa AAAAB3NzaC1yc2E${generateString(random, BASE64, 357)}`,
  });
  const version = () => `${random.below(9)}.${random.below(30)}.${random.below(20)}-${random.below(5)}`;
  const network = () => `10.${random.below(256)}.${random.below(256)}.0/24`;
  const check = () => ({
    command: `/usr/lib/monitoring/check_${word()} --warning ${random.below(80)} --critical 95`,
    interval: 30 * (1 + random.below(10)),
    notify: random.pickSome(GROUPS, 2),
    enabled: random.chance(0.9),
  });
  const setting = () => random.pick([random.below(65_536), random.chance(0.5), word(), `/srv/${word()}`]);
  const files = {
    'data/people.yaml': withRandomKeys(COUNTS.users, person),
    'data/packages.yaml': withKeys(FAMILIES, () => withRandomKeys(COUNTS.packages, version)),
    'data/networks.yaml': withKeys(SITES, () => withRandomKeys(COUNTS.networks, network)),
    'monitoring.sls': { monitoring: { checks: withRandomKeys(COUNTS.checks, check) } },
    ...withKeys(
      ROLES.map((role) => `data/${role}.yaml`),
      () => withRandomKeys(COUNTS.services, () => withRandomKeys(COUNTS.settings, setting)),
    ),
  };
  return Object.fromEntries(Object.entries(files).map(([name, data]) => [name, stringify(data)]));
}

async function buildSecretsFile(random: Random, gpg: GpgKey, name: string, count: number): Promise<string> {
  const accounts: Record<string, object> = {};
  for (let i = 0; i < count; i++) {
    const user = generateString(random, LETTERS, 8);
    accounts[user] = { user, password: await gpg.encrypt(generateString(random, BASE64, 32)) };
  }
  return `#!yaml|gpg\n${stringify({ [name]: { accounts } }, { blockQuote: 'literal' })}`;
}

function generateString(random: Random, characters: readonly string[], length: number): string {
  return Array.from({ length }, () => random.pick(characters)).join('');
}
