// The commands that need a host from `deploy apply`.
import type { Shell } from '../shell.ts';
import { readStep, type ScenarioStep, scriptStep, writeStep } from './step.ts';

export const HOST_STEPS: readonly ScenarioStep<Shell>[] = [
  writeStep('deploy apply'),
  scriptStep(
    'store a secret',
    'printf hunter2 | colonnade pillar create password --base --secret >/dev/null',
  ),
  writeStep('backup create first'),
  writeStep('deploy apply >/dev/null', { name: 'deploy apply, once more', upgrades: true }),
  readStep('pillar reveal password --base'),
  readStep('backup verify first'),
  writeStep('backup drill first'),
  writeStep('backup create second --json'),
  readStep('backup verify second --json'),
  ...['doctor', 'doctor --json'].map((command) =>
    readStep(command, { name: `${command}, with a backup`, isSettled: ({ exit }) => exit === 0 }),
  ),
];
