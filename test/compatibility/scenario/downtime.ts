// History is kept for a day. Colonnade is stopped for three nights, and then for a weekend.
import { type Installation, startInstallation } from '../installation.ts';
import { readStep, restartStep, type Scenario, scriptStep } from './step.ts';

const replacePillar = (name: string) =>
  scriptStep(
    `create and replace ${name}`,
    `{ colonnade pillar create ${name} --base --value 1; colonnade pillar set ${name} --base --value 2; } >/dev/null`,
  );

const countVersions = (pillar: string, name: string) =>
  readStep(`history ${pillar} --base --json | jq -c '{versions: .items | length}'`, { name });

export const DOWNTIME_SCENARIO: Scenario<Installation> = {
  name: 'downtime',
  settings: { HISTORY_KEEP_DAYS: '1', HISTORY_RUN_MS: '0' },
  start: startInstallation,
  steps: [
    replacePillar('tuesday'),
    restartStep('start on Wednesday', { hoursAhead: 20 }),
    replacePillar('wednesday'),
    restartStep('start on Thursday', { hoursAhead: 40 }),
    readStep('retention run --yes', { name: 'retention run, after a night' }),
    restartStep('start on Friday', { hoursAhead: 60 }),
    replacePillar('friday'),
    restartStep('start on Monday', { hoursAhead: 120, upgrades: true }),
    readStep('retention run --yes --json', { name: 'retention run, after a weekend' }),
    countVersions('wednesday', 'history that had expired before the weekend'),
    countVersions('friday', 'history that expired during the weekend'),
    readStep('pillar get friday --base --value-only'),
  ],
};
