import path from 'node:path';

/**
 * Maps the manual's old paths, which released alert rules and programs link to, to their current locations. Never
 * remove a key: when a page or a heading moves again, change the value. `npm run verify` fails if a value is a broken
 * link.
 */
const MOVED: Readonly<Record<string, string>> = {
  'access.md': 'security/access.md',
  'access.md#create-and-revoke-a-token': 'security/access.md#create-and-revoke-a-token',
  'audit.md': 'security/audit.md',
  'audit.md#dead-letters': 'security/audit.md#dead-letters',
  'audit.md#fill-a-gap': 'security/audit.md#fill-a-gap',
  'audit.md#if-the-webhook-is-down': 'security/audit.md#if-the-webhook-is-down',
  'audit.md#the-policy': 'security/audit.md#the-policy',
  'events.md': 'automation/events.md',
  'generations.md': 'automation/generations.md',
  'generations.md#failures': 'automation/generations.md#failures',
  'hooks.md': 'automation/hooks.md',
  'keys.md': 'security/keys.md',
  'keys.md#encryptions-of-one-key': 'security/keys.md#key-usage-limit',
  'migrate.md': 'salt/migrate.md',
  'minions.md': 'pillars/minions.md',
  'monitoring.md': 'operate/monitoring.md',
  'monitoring.md#what-health-checks': 'operate/monitoring.md#what-health-checks',
  'optional/events.md': 'automation/events.md',
  'optional/events.md#when-the-stream-is-full': 'automation/events.md#when-the-stream-is-full',
  'optional/generations.md': 'automation/generations.md',
  'optional/generations.md#after-a-failover': 'automation/generations.md#after-a-failover',
  'optional/generations.md#failures': 'automation/generations.md#failures',
  'optional/generations.md#serve-only-what-hooks-accepted':
    'automation/generations.md#serve-only-what-hooks-accepted',
  'optional/hooks.md': 'automation/hooks.md',
  'optional/hooks.md#standbys-on-other-hosts': 'automation/hooks.md#standbys-on-other-hosts',
  'optional/identities.md': 'automation/identities.md',
  'optional/identities.md#a-master': 'automation/identities.md#a-master',
  'optional/policies.md': 'automation/policies.md',
  'optional/rudder.md': 'automation/rudder.md',
  'optional/salt-box.md': 'salt/salt-box.md',
  'optional/salt-box.md#adopt-the-database': 'salt/salt-box.md#adopt-the-database',
  'optional/salt-box.md#answer-a-saltbox-master': 'salt/salt-box.md#answer-a-saltbox-master',
  'optional/salt-box.md#rules': 'start/origins.md#saltbox',
  'optional/salt-box.md#what-changes-for-minions': 'salt/salt-box.md#what-changes-for-minions',
  'optional/shared-files.md': 'automation/shared-files.md',
  'optional/tasks.md': 'automation/tasks.md',
  'optional/tasks.md#deliver-the-token-to-minions': 'automation/tasks.md#deliver-the-token-to-minions',
  'optional/tasks.md#schemas': 'automation/tasks.md#schemas',
  'optional/tls-rotation.md': 'automation/tls-rotation.md',
  'optional/tls-rotation.md#confirm-a-certificate': 'automation/tls-rotation.md#confirm-a-certificate',
  'optional/tls-rotation.md#status': 'automation/tls-rotation.md#status',
  'outages.md': 'operate/outages.md',
  'pillars.md': 'pillars/minions.md',
  'root-key.md': 'security/root-key.md',
  'sealed-bridge.md': 'salt/sealed-bridge.md',
  'tls-rotation.md': 'automation/tls-rotation.md',
  'tls-rotation.md#status': 'automation/tls-rotation.md#status',
  'troubleshooting.md': 'operate/troubleshooting.md',
  'troubleshooting.md#a-service-does-not-start': 'operate/troubleshooting.md#a-service-does-not-start',
  'troubleshooting.md#hook-runner': 'operate/troubleshooting.md#hook-runner',
  'troubleshooting.md#http': 'operate/troubleshooting.md#http',
  'troubleshooting.md#nats': 'operate/troubleshooting.md#nats',
  'troubleshooting.md#salt-shows-colonnade_': 'operate/troubleshooting.md#salt-shows-colonnade_',
  'troubleshooting.md#the-audit-log': 'operate/troubleshooting.md#the-audit-log',
  'troubleshooting.md#tls-rotation': 'operate/troubleshooting.md#tls-rotation',
};

/**
 * Builds the page for an old path. It has one heading for each old anchor, so that existing links still land on the
 * right topic.
 */
function forwardingPage(page: string, moved: string): string {
  const link = (to: string) => `[${to}](${path.posix.relative(path.posix.dirname(page), to)})`;
  const sections = Object.entries(MOVED)
    .filter(([from]) => from.startsWith(`${page}#`))
    .map(([from, to]) => `## ${from.slice(page.length + 1).replaceAll('-', ' ')}\n\nSee ${link(to)}.\n`);
  return [
    '<!-- Generated from scripts/reference/moved-pages.ts. Do not edit. -->',
    `This page has moved to ${link(moved)}.\n`,
    ...sections,
  ].join('\n');
}

export const FORWARDING_PAGES: Readonly<Record<string, () => string>> = Object.fromEntries(
  Object.entries(MOVED)
    .filter(([from]) => !from.includes('#'))
    .map(([page, moved]) => [path.posix.join('docs', page), () => forwardingPage(page, moved)]),
);
