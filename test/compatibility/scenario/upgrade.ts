// Work continues after a restart. If that is an upgrade, none of the changelog's steps is taken.
import { recordHooks } from '../hook-recorder.ts';
import { type Installation, startInstallation } from '../installation.ts';
import { DAILY_WORK, MONITORING, REVIEWS } from './short.ts';
import { restartStep, type Scenario } from './step.ts';

export const UPGRADE_SCENARIO: Scenario<Installation> = {
  name: 'upgrade',
  start: startInstallation,
  recordHooks,
  steps: [
    ...DAILY_WORK.filter(({ writes }) => writes),
    restartStep('restart', { upgrades: true }),
    ...DAILY_WORK.filter(({ writes }) => !writes),
    ...REVIEWS,
    ...MONITORING,
  ],
};
