import type { Setting, Settings } from '../../packages/service-kit/src/config.ts';
import { auditSinkSettings } from '../../services/audit-sink/src/config.ts';
import { kmsSettings } from '../../services/crypto-kms/src/config.ts';
import { hookRunnerSettings } from '../../services/hook-runner/src/config.ts';
import { settings as apiSettings } from '../../services/pillar-api/src/config.ts';
import { mergerSettings } from '../../services/pillar-merger/src/config.ts';
import { tlsRotatorSettings } from '../../services/tls-rotator/src/config.ts';
import { inlineCode, renderPage, renderTable } from './markdown.ts';

export const SERVICE_SETTINGS: Readonly<Record<string, Settings>> = {
  'pillar-api': apiSettings,
  'pillar-merger': mergerSettings,
  'crypto-kms': kmsSettings,
  'audit-sink': auditSinkSettings,
  'hook-runner': hookRunnerSettings,
  'tls-rotator': tlsRotatorSettings,
};

/** A table row, and the services that share it. */
type Row = { cells: readonly string[]; services: string[] };

export function renderSettingsPage(): string {
  const rows = collectRows();
  const shared = rows.filter(({ services }) => services.length > 1);
  const sections = Object.keys(SERVICE_SETTINGS).map((service) => {
    const serviceRows = rows.filter(({ services }) => services.length === 1 && services[0] === service);
    return `## ${service}\n\n${renderTable(
      ['variable', 'default', 'meaning'],
      serviceRows.map(({ cells }) => cells),
    )}`;
  });
  return renderPage(
    'Settings',
    'Services read their settings from environment variables, and an empty variable counts as unset. If any setting is missing or invalid, the service lists all the problems and exits with code 78.',
    'Settings with two names are secrets. Either set the `…_FILE` variable to a file that only its owner can read (mode 0600), or put the secret itself in the other variable.',
    '## Shared by several services',
    renderTable(
      ['variable', 'default', 'meaning', 'services'],
      shared.map(({ cells, services }) => [...cells, formatServices(services)]),
    ),
    ...sections,
  );
}

function collectRows(): Row[] {
  const rows = new Map<string, Row>();
  for (const [service, settings] of Object.entries(SERVICE_SETTINGS)) {
    for (const setting of Object.values(settings)) {
      const cells = toCells(setting, service);
      const key = cells.join('\n');
      const row = rows.get(key) ?? { cells, services: [] };
      row.services.push(service);
      rows.set(key, row);
    }
  }
  return [...rows.values()];
}

/** Replaces the service's name in the help text, so that all services can share one row. */
function toCells(setting: Setting<unknown>, service: string): readonly string[] {
  const name = setting.secret ? `\`${setting.env}_FILE\` or \`${setting.env}\`` : inlineCode(setting.env);
  const fallback =
    setting.fallback !== undefined
      ? inlineCode(setting.fallback)
      : isRequired(setting)
        ? 'required'
        : 'unset';
  return [name, fallback, setting.help.replace(inlineCode(service), 'with the name of the service')];
}

function isRequired({ fallback, optional }: Setting<unknown>): boolean {
  return fallback === undefined && !optional;
}

function formatServices(services: readonly string[]): string {
  return services.length === Object.keys(SERVICE_SETTINGS).length ? 'all' : services.join(', ');
}
