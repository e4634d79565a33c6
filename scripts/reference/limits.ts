import { LIMITS } from '../../packages/contracts/src/limits.ts';
import { inlineCode, readDocComments, renderPage, renderTable } from './markdown.ts';

const source = new URL('../../packages/contracts/src/limits.ts', import.meta.url);

/** These size a batch or a wait. Nothing is refused or left out because of them. */
const INTERNAL: readonly (keyof typeof LIMITS)[] = [
  'auditCatchUpMs',
  'auditSearchMs',
  'auditSilenceMs',
  'bridgeReadEntries',
  'compileBytes',
  'compileMinions',
  'importStageRows',
  'kmsBatchItems',
  'mergerWorkBytes',
  'refreshMinions',
  'scopeVersions',
  'sharedFilePieceBytes',
  'webhookRetries',
];

export function renderLimitsPage(): string {
  const meanings = readDocComments(source, Object.keys(LIMITS));
  const limits = Object.entries(LIMITS).filter(([name]) => !INTERNAL.some((internal) => internal === name));
  const rows = limits.map(([name, value]) => [
    meanings.get(name) ?? '',
    formatLimit(name, value),
    inlineCode(name),
  ]);
  return renderPage(
    'Limits',
    'To see the limits and rates of a running pillar-api, use `colonnade limits` or `GET /limits`. You can adjust the rates for your installation in the [settings](settings.md).',
    renderTable(['what', 'limit', 'name'], rows),
    'The command and the route also list the sizes of internal batches, and four thresholds of `colonnade health`: `healthWarningMs` (before a token expires), `freeDiskBytes`, `backupAgeMs` and `healthWebhookMs`.',
  );
}

function formatLimit(name: string, value: number): string {
  if (name.endsWith('Bytes')) {
    const unit = value % 2 ** 20 === 0 ? 'MiB' : value % 1024 === 0 ? 'KiB' : 'bytes';
    return `${(value / { MiB: 2 ** 20, KiB: 1024, bytes: 1 }[unit]).toLocaleString('en')} ${unit}`;
  }
  if (name.endsWith('Ms')) return value >= 3_600_000 ? `${value / 3_600_000} h` : `${value / 1000} s`;
  return value.toLocaleString('en');
}
