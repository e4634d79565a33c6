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
  'events.md': 'optional/events.md',
  'generations.md': 'optional/generations.md',
  'generations.md#failures': 'optional/generations.md#failures',
  'hooks.md': 'optional/hooks.md',
  'keys.md': 'security/keys.md',
  'keys.md#encryptions-of-one-key': 'security/keys.md#key-usage-limit',
  'migrate.md': 'salt/migrate.md',
  'minions.md': 'pillars/minions.md',
  'monitoring.md': 'operate/monitoring.md',
  'monitoring.md#what-health-checks': 'operate/monitoring.md#what-health-checks',
  'outages.md': 'operate/outages.md',
  'pillars.md': 'pillars/minions.md',
  'root-key.md': 'security/root-key.md',
  'sealed-bridge.md': 'salt/sealed-bridge.md',
  'tls-rotation.md': 'optional/tls-rotation.md',
  'tls-rotation.md#status': 'optional/tls-rotation.md#status',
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
function forwardingPage(page: string): string {
  const sections = Object.entries(MOVED)
    .filter(([from]) => from.startsWith(`${page}#`))
    .map(([from, to]) => `## ${from.slice(page.length + 1).replaceAll('-', ' ')}\n\nSee [${to}](${to}).\n`);
  return [
    '<!-- Generated from scripts/reference/moved-pages.ts. Do not edit. -->',
    `This page has moved to [${MOVED[page]}](${MOVED[page]}).\n`,
    ...sections,
  ].join('\n');
}

export const FORWARDING_PAGES: Readonly<Record<string, () => string>> = Object.fromEntries(
  Object.keys(MOVED)
    .filter((from) => !from.includes('#'))
    .map((page) => [path.posix.join('docs', page), () => forwardingPage(page)]),
);
