import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';

/**
 * Maps the old paths under `docs` that released alerts and messages name to their current locations. Never remove a
 * key: when a page or a heading moves again, change the value. `npm run verify` fails if a value is a broken link.
 */
const MOVED_PAGES: Readonly<Record<string, string>> = {
  'access.md': 'docs/security/access.md',
  'access.md#create-and-revoke-a-token': 'docs/security/access.md#create-and-revoke-a-token',
  'audit.md': 'docs/security/audit.md',
  'audit.md#dead-letters': 'docs/security/audit.md#dead-letters',
  'audit.md#fill-a-gap': 'docs/security/audit.md#fill-a-gap',
  'audit.md#if-the-webhook-is-down': 'docs/security/audit.md#if-the-webhook-is-down',
  'audit.md#the-policy': 'docs/security/audit.md#the-policy',
  'events.md': 'docs/automation/events.md',
  'generations.md': 'docs/automation/generations.md',
  'generations.md#failures': 'docs/automation/generations.md#failures',
  'hooks.md': 'docs/automation/hooks.md',
  'keys.md': 'docs/security/keys.md',
  'keys.md#encryptions-of-one-key': 'docs/security/keys.md#key-usage-limit',
  'migrate.md': 'docs/salt/migrate.md',
  'minions.md': 'docs/pillars/minions.md',
  'monitoring.md': 'docs/operate/monitoring.md',
  'monitoring.md#what-health-checks': 'docs/operate/monitoring.md#what-health-checks',
  'optional/events.md': 'docs/automation/events.md',
  'optional/generations.md': 'docs/automation/generations.md',
  'optional/generations.md#failures': 'docs/automation/generations.md#failures',
  'optional/hooks.md': 'docs/automation/hooks.md',
  'optional/tls-rotation.md': 'docs/automation/tls-rotation.md',
  'optional/tls-rotation.md#status': 'docs/automation/tls-rotation.md#status',
  'outages.md': 'docs/operate/outages.md',
  'pillars.md': 'docs/pillars/minions.md',
  'root-key.md': 'docs/security/root-key.md',
  'sealed-bridge.md': 'docs/salt/sealed-bridge.md',
  'tls-rotation.md': 'docs/automation/tls-rotation.md',
  'tls-rotation.md#status': 'docs/automation/tls-rotation.md#status',
  'troubleshooting.md': 'docs/operate/troubleshooting.md',
  'troubleshooting.md#a-service-does-not-start': 'docs/operate/troubleshooting.md#a-service-does-not-start',
  'troubleshooting.md#hook-runner': 'docs/operate/troubleshooting.md#hook-runner',
  'troubleshooting.md#http': 'docs/operate/troubleshooting.md#http',
  'troubleshooting.md#nats': 'docs/operate/troubleshooting.md#nats',
  'troubleshooting.md#salt-shows-colonnade_': 'docs/operate/troubleshooting.md#salt-shows-colonnade_',
  'troubleshooting.md#the-audit-log': 'docs/operate/troubleshooting.md#the-audit-log',
  'troubleshooting.md#tls-rotation': 'docs/operate/troubleshooting.md#tls-rotation',
};

/** The page has a heading for each old anchor, so that existing links still land on the right topic. */
function renderForwardingPage(page: string, newPath: string): string {
  const link = (to: string) => `[${to}](${path.posix.relative(path.posix.dirname(`docs/${page}`), to)})`;
  const sections = Object.entries(MOVED_PAGES)
    .filter(([from]) => from.startsWith(`${page}#`))
    .map(([from, to]) => `## ${from.slice(page.length + 1).replaceAll('-', ' ')}\n\nSee ${link(to)}.\n`);
  return [`This page has moved to ${link(newPath)}.\n`, ...sections].join('\n');
}

/** Returns each forwarding page by its path in the package. The repository doesn't have these pages. */
export function buildDocsForwardingPages(): Map<string, string> {
  const pages = Object.entries(MOVED_PAGES).filter(([from]) => !from.includes('#'));
  return new Map(pages.map(([page, newPath]) => [`docs/${page}`, renderForwardingPage(page, newPath)]));
}

export function writeDocsForwardingPages(root: string): void {
  for (const [page, text] of buildDocsForwardingPages()) {
    mkdirSync(path.join(root, path.dirname(page)), { recursive: true });
    writeFileSync(path.join(root, page), text);
  }
}
